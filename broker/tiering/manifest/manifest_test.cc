#include "broker/tiering/manifest/manifest.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/testing/memory_object_store.h"
#include "broker/tiering/manifest/limits.h"
#include "broker/tiering/manifest/manifest_builder.h"
#include "protocol/testing/document_example.h"

namespace braid::broker::manifest_test {
namespace {

using storage::LeaderEpoch;
using storage::Offset;

/// Object n has the offsets [10n, 10n + 10), 100 bytes, and the timestamp 1000 + n.
ManifestEntry object_number(std::int64_t number, const UploadId& upload) {
  return entry_of_object(
      {Offset{10 * number}, Offset{10 * number + 10}, 100, 80, 0xabcdef01, 1000 + number, LeaderEpoch{3}}, upload,
      1'000'000);
}

Manifest example_manifest() {
  const UploadId upload{2, LeaderEpoch{3}, 0x11, 0x22, 5000};
  return {.upload = upload,
          .predecessor = {1, LeaderEpoch{3}, 0x11, 0x33, 4000},
          .start = Offset{15},
          .end = Offset{20},
          .last_epoch = LeaderEpoch{3},
          .totals = {1, 100, 1001, 100, 1001},
          .spanning = {{7, 1, Offset{18}, true}},
          .entries = {object_number(1, upload)}};
}

TEST(RemoteManifest, MatchesTheDocument) {
  protocol::Bytes documented;
  for (const auto& line : protocol::hex_examples("docs/internals/formats/remote_manifest.md", "hex manifest"))
    documented.insert(documented.end(), line.bytes.begin(), line.bytes.end());
  EXPECT_EQ(encode_manifest(example_manifest()), documented);
  EXPECT_EQ(decode_manifest(documented), example_manifest());
}

TEST(RemoteManifest, AnyDamageOrTruncationIsAnErrorWithTheKey) {
  MemoryObjectStore store;
  const std::string key = manifest_key("f/", example_manifest().upload);
  const protocol::Bytes bytes = encode_manifest(example_manifest());
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    EXPECT_FALSE(decode_manifest(protocol::ByteView(bytes).first(at)));
    store.bucket().set(key, bytes);
    store.bucket().damage(key, at);
    const auto loaded = load_manifest(store, key);
    ASSERT_TRUE(loaded.has_error());
    EXPECT_NE(loaded.error().message.find(key), std::string::npos);
  }
  const std::string other_key = manifest_key("f/", example_manifest().predecessor);
  store.bucket().set(other_key, bytes);
  EXPECT_EQ(load_manifest(store, other_key).error().cause, ObjectErrorCause::kDamaged);
}

TEST(RemoteManifest, KeysAreReadOnlyAsTheyAreWritten) {
  const UploadId upload = example_manifest().upload;
  for (const ObjectName& name : {ObjectName{ObjectName::Kind::kManifest, upload}, object_number(4, upload).name(),
                                 ObjectName{ObjectName::Kind::kPage, upload, Offset{0}, Offset{INT64_MAX}, 2}}) {
    const std::string key = key_in_folder(partition_folder(generation_folder("a.b/\xff", {}, {}), 5), name);
    EXPECT_TRUE(is_object_key(key)) << key;
    EXPECT_EQ(parse_object_name(key), name);
    EXPECT_FALSE(parse_object_name(key + "x"));
    EXPECT_FALSE(parse_object_name(key.substr(key.rfind('/') + 2)));
  }
  for (const char* const key : {"", "/", ".manifest", "-.page", "1-2.records", "topic.json"})
    EXPECT_FALSE(parse_object_name(key)) << key;
}

class RemoteManifestTree : public testing::Test {
 protected:
  static constexpr std::int64_t kObjects = 1100;  // two levels of pages

  void SetUp() override {
    for (std::int64_t number = 0; number < kObjects;) {
      ManifestBuilder builder = next_builder();
      for (const std::int64_t end = std::min(number + 1 + number % 70, kObjects); number < end; ++number)
        builder.add(object_number(number, builder.manifest().upload), {});
      ASSERT_TRUE(builder.store().has_value());
      root = builder.manifest();
      ASSERT_LT(root.entries.size(), 3 * kEntriesPerPage);
    }
  }
  ManifestBuilder next_builder() { return {store, "f/", root, {root.upload.sequence + 1, LeaderEpoch{3}, 0x11}}; }

  MemoryObjectStore store;
  const ManifestLoader load = [this](const std::string& key) { return load_manifest(store, key); };
  Manifest root;
};

TEST_F(RemoteManifestTree, FindsAnyObjectByOffsetOrTimeWithOneRequestPerLevel) {
  const auto tree = open_manifest_tree("f/", root.upload, load);
  ASSERT_TRUE(tree.has_value());
  for (std::int64_t number = 0; number < kObjects; number += 13) {
    const std::uint64_t before = store.bucket().counts().gets;
    const ManifestEntry found = **tree->find_object(Offset{10 * number + 9});
    EXPECT_LE(store.bucket().counts().gets - before, 2U);
    EXPECT_EQ(found, object_number(number, found.upload));
    EXPECT_EQ(**tree->find_object(Offset{0}, 1000 + number), found);
    EXPECT_TRUE(*tree->lists(found.name()));
    EXPECT_FALSE(*tree->lists(object_number(number, {1, LeaderEpoch{3}, 0x99}).name()));
  }
  EXPECT_FALSE(*tree->find_object(Offset{10 * kObjects}));
  EXPECT_FALSE(*tree->find_object(Offset{0}, 1000 + kObjects));
}

TEST_F(RemoteManifestTree, TheTotalsFollowTheStartIntoPages) {
  for (const std::int64_t start : {5, 10, 325, 10'235, 10'240, 10'999, 11'000}) {
    ManifestBuilder builder = next_builder();
    ASSERT_TRUE(builder.raise_start(Offset{start}).has_value());
    root = builder.manifest();
    const std::int64_t left = kObjects - start / 10;
    const RemoteTotals expected{left, 100 * left, 999 + kObjects, 100, 1000 + start / 10};
    EXPECT_EQ(root.totals, left > 0 ? expected : RemoteTotals{}) << start;
  }
}

TEST_F(RemoteManifestTree, ExpiryWaitsForAStepAndKeepsAtLeastTheLimit) {
  const auto start_after = [&](RemoteRetention limits, std::int64_t local_bytes) {
    ManifestBuilder builder = next_builder();
    EXPECT_TRUE(builder.expire(limits, local_bytes, storage::AgeClock(protocol::WallTime{2000})).has_value());
    return builder.manifest().start.value;
  };
  EXPECT_EQ(start_after({}, 0), 0);
  EXPECT_EQ(start_after({.limits = {.bytes = 250}}, 0), 10 * (kObjects - 3));
  EXPECT_EQ(start_after({.limits = {.bytes = 250}}, 50), 10 * (kObjects - 2));
  EXPECT_EQ(start_after({.limits = {.bytes = 0}}, 0), 10 * kObjects);
  EXPECT_EQ(start_after({.limits = {.ms = 950}}, 0), 500);
  EXPECT_EQ(start_after({.limits = {.ms = 950}, .step = {.ms = 50}}, 0), 0);
  EXPECT_EQ(start_after({.limits = {.ms = 950}, .step = {.ms = 49}}, 0), 500);
  EXPECT_EQ(start_after({.limits = {.bytes = 100 * kObjects}, .step = {.bytes = 401}}, 500), 0);
  EXPECT_EQ(start_after({.limits = {.bytes = 100 * kObjects}, .step = {.bytes = 400}}, 500), 50);
  EXPECT_EQ(start_after({.limits = {.ms = INT64_MAX}}, 0), 0);
}

}  // namespace
}  // namespace braid::broker::manifest_test
