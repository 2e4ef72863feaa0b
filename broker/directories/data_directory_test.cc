// The real directory on this machine's disk, as a broker opens it.
#include "broker/directories/disks/opened_directories.h"

#include <gtest/gtest.h>
#include <stdlib.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "broker/runtime/system_clock.h"
#include "protocol/base/bytes.h"
#include "protocol/base/crc32c.h"
#include "protocol/wire/writer.h"

namespace braid::broker::data_directory_test {
namespace {

using Opened = Outcome<std::unique_ptr<DataDirectory>>;

class DataDirectoryTest : public testing::Test {
 protected:
  DataDirectoryTest() {
    std::string name = (std::filesystem::temp_directory_path() / "braid-data-XXXXXX").string();
    root_ = ::mkdtemp(name.data());
  }
  ~DataDirectoryTest() override { std::filesystem::remove_all(root_); }

  Opened open() {
    StorageSettings settings;
    settings.log_dirs = {root_ + "/data"};
    settings.file_bytes = 4 << 20;
    settings.tail_bytes = 1 << 20;
    settings.flush_interval = std::chrono::milliseconds(500);
    settings.flush_bytes = 1 << 20;
    return open_data_directory(posix_volumes(), root_ + "/data", settings, clock_);
  }
  static std::string problem(const Opened& opened) { return opened.has_error() ? opened.error().message : ""; }
  /// A directory that a broker left as it should.
  void make() {
    const Opened opened = open();
    ASSERT_EQ(problem(opened), "");
    ASSERT_TRUE((*opened)->layout.close().has_value());
  }
  /// Every file's bytes by its path, and nothing for each directory.
  std::map<std::string, std::string> content() const {
    std::map<std::string, std::string> found;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(root_)) {
      std::string& bytes = found[entry.path()];
      if (!entry.is_regular_file()) continue;
      std::ifstream file(entry.path(), std::ios::binary);
      bytes.assign(std::istreambuf_iterator<char>(file), {});
    }
    return found;
  }

  const SystemClock clock_;
  std::string root_;
};

TEST_F(DataDirectoryTest, IsMadeWhenMissingAndOpenedAgain) {
  make();
  EXPECT_EQ(problem(open()), "");
}

TEST_F(DataDirectoryTest, IsRefusedWhileAnotherHasIt) {
  const Opened first = open();
  ASSERT_EQ(problem(first), "");
  EXPECT_NE(problem(open()).find("another broker"), std::string::npos);
}

TEST_F(DataDirectoryTest, IsRefusedWhenItIsKafkas) {
  std::filesystem::create_directories(root_ + "/data");
  std::ofstream(root_ + "/data/meta.properties") << "version=1\n";
  EXPECT_NE(problem(open()).find("Apache Kafka"), std::string::npos);
  EXPECT_FALSE(std::filesystem::exists(root_ + "/data/shard-0"));
}

TEST_F(DataDirectoryTest, IsRefusedWhenItIsAFile) {
  std::ofstream(root_ + "/data") << "x";
  EXPECT_NE(problem(open()).find("cannot be created"), std::string::npos);
}

/// Both slots of an identity with another number at this place: docs/internals/formats/commit_log.md.
std::string identity_with(std::string identity, std::size_t at, std::uint32_t number) {
  constexpr std::size_t kSlotBytes = 4096;
  const protocol::MutableBytes bytes = std::as_writable_bytes(std::span(identity));
  for (const auto slot : {bytes.first(kSlotBytes), bytes.subspan(kSlotBytes)}) {
    protocol::Writer(slot.subspan(at)).u32(number);
    protocol::Writer(slot.subspan(4)).u32(protocol::crc32c(slot.subspan(8, 72)));
  }
  return identity;
}

TEST_F(DataDirectoryTest, IsRefusedAndLeftAsItIsWhenItsFormatIsNewer) {
  make();
  const std::string path = root_ + "/data/shard-0/identity";
  const std::string identity = content().at(path);
  constexpr std::size_t kVersionAt = 8;
  constexpr std::size_t kLayoutAt = 12;
  for (const std::size_t at : {kVersionAt, kLayoutAt}) {
    std::ofstream(path, std::ios::binary) << identity_with(identity, at, 1000);
    const auto before = content();
    EXPECT_NE(problem(open()).find("unknown format"), std::string::npos) << at;
    EXPECT_TRUE(content() == before) << at;
    std::ofstream(path, std::ios::binary) << identity_with(identity, at, 1);
    EXPECT_EQ(problem(open()), "") << at;
  }
}

TEST_F(DataDirectoryTest, IsRefusedAndLeftAsItIsWithoutPermission) {
  make();
  const auto before = content();
  const bool is_root = ::geteuid() == 0;
  constexpr ::uid_t kNobody = 65534;
  constexpr auto kAllMayEnter = std::filesystem::perms{0755};
  std::filesystem::permissions(root_, kAllMayEnter);
  for (const std::string& locked : {root_ + "/data", root_ + "/data/shard-0"}) {
    std::filesystem::permissions(locked, std::filesystem::perms::none);
    const bool holds = !is_root || ::seteuid(kNobody) == 0;
    const std::string found = holds ? problem(open()) : "";
    ASSERT_TRUE(!is_root || ::seteuid(0) == 0);
    std::filesystem::permissions(locked, kAllMayEnter);
    if (!holds) GTEST_SKIP() << "root may read everything, and can't be anybody else here";
    EXPECT_NE(found.find(root_ + "/data"), std::string::npos) << found;
    EXPECT_NE(found.find("Permission denied"), std::string::npos) << found;
    EXPECT_TRUE(content() == before) << found;
  }
  EXPECT_EQ(problem(open()), "");
}

}  // namespace
}  // namespace braid::broker::data_directory_test
