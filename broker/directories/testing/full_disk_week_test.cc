// A whole broker on deterministic threads, whose disk stays full for a week while 100 groups commit every 5 s. To keep
// that cheap, the commits are large and the process is suspended for most of each day.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <map>
#include <memory>
#include <string>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/logging/log.h"
#include "broker/testing/memory_volumes.h"
#include "broker/testing/test_commits.h"
#include "broker/testing/test_groups.h"
#include "protocol/messages/10_find_coordinator.h"
#include "protocol/messages/21_delete_records.h"
#include "protocol/messages/44_incremental_alter_configs.h"
#include "storage/testing/random_seed.h"

namespace braid::broker::full_disk_week_test {
namespace {

using namespace std::chrono_literals;

class FullDiskWeek : public testing::TestWithParam<const char*> {
 protected:
  static constexpr int kGroups = 100;

  void restart() {
    if (node_ != nullptr) node_->close();
    node_.reset();
    const TestNode::Settings settings{{"log.dirs", "/a"},
                                      {"storage.layout", GetParam()},
                                      {"commitlog.file.bytes", "1073741824"},
                                      {"log.retention.ms", "-1"},
                                      {"offsets.retention.minutes", "20160"}};
    node_ = std::make_unique<TestNode>(settings, volumes_);
    run_for(5s);
  }

  void run_for(std::chrono::seconds duration) {
    node_->run_until([end = virtual_now() + duration] { return virtual_now() >= end; });
  }

  bool write(const std::string& topic) { return produce(*node_, batch_, {.topic = topic}).error == ErrorCode::kNone; }

  /// Both topics have records in every log file, so deleting one of them frees nothing without relocation.
  void fill() {
    while (write("t") && write("deleted")) continue;
  }

  /// The groups of earlier days stay, so the live offsets outgrow the space for commits.
  void commit_all(int day) {
    const std::string metadata(4000, 'm');
    for (int index = 0; index < kGroups; ++index) {
      const std::string group = std::to_string(day * kGroups + index);
      const ErrorCode error = commit(*node_, ++offset_, {.group = group, .metadata = metadata});
      if (error == ErrorCode::kNone) {
        committed_[group] = offset_;
      } else {
        ASSERT_EQ(error, ErrorCode::kCoordinatorNotAvailable);
        ++refusals_;
      }
    }
  }

  ErrorCode change_configuration() {
    constexpr std::int8_t kTopicResource = 2;
    const std::string value = std::to_string(INT32_MAX + offset_);
    const IncrementalAlterConfigsRequest::AlterableConfig config{.name = "retention.bytes", .value = value};
    const IncrementalAlterConfigsRequest::AlterConfigsResource resource{kTopicResource, "t", {&config, 1}};
    return node_->ask<IncrementalAlterConfigsResponse>(IncrementalAlterConfigsRequest{{&resource, 1}}, 1)
        .responses[0]
        .error_code;
  }

  ErrorCode delete_first_record() {
    const DeleteRecordsRequest::DeleteRecordsPartition partition{0, 1};
    const DeleteRecordsRequest::DeleteRecordsTopic topic{"t", {&partition, 1}};
    return node_->ask<DeleteRecordsResponse>(DeleteRecordsRequest{{&topic, 1}, 30'000}, 2)
        .topics[0]
        .partitions[0]
        .error_code;
  }

  void pass_day(int day) {
    for (std::uint64_t round = storage::test_scale(5, 500); round > 0; --round) {
      fill();
      commit_all(day);
      run_for(5s);
    }
    suspend_threads(24h);
    run_for(5s);
    EXPECT_EQ(change_configuration(), ErrorCode::kNone);
  }

  void pass_week() {
    volumes_.shard("/a").set_capacity(storage::test_scale(64, 256) << 20);
    restart();
    create_topic(*node_, "t");
    create_topic(*node_, "deleted");
    FindCoordinatorRequest find;
    find.key = "0";
    ASSERT_EQ(node_->ask<FindCoordinatorResponse>(find, 3).error_code, ErrorCode::kNone);
    fill();
    EXPECT_EQ(commit(*node_, 1), ErrorCode::kNone) << "commits continue at first";
    for (int day = 0; day < 7; ++day) {
      if (day >= 5) restart();
      pass_day(day);
    }
    storage::print_count(static_cast<std::uint64_t>(refusals_), "refused commits");
    EXPECT_GT(refusals_, 0);
    for (const auto& [group, offset] : committed_) EXPECT_EQ(fetch(*node_, 9, {}, false, group).offset, offset);
    EXPECT_EQ(delete_first_record(), ErrorCode::kNone);
    EXPECT_EQ(delete_topic(*node_, "deleted"), ErrorCode::kNone);
    run_for(60s);
    EXPECT_TRUE(write("t"));
    EXPECT_EQ(commit(*node_, 1), ErrorCode::kNone);
  }

 private:
  MemoryVolumes volumes_;
  std::unique_ptr<TestNode> node_;
  const Bytes batch_ = batch_of_values({std::string(100'000, 'v')});
  std::map<std::string, std::int64_t> committed_;
  std::int64_t offset_ = 0;
  int refusals_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Layouts, FullDiskWeek, testing::Values("commitlog", "partition"),
                         [](const auto& layout) { return std::string(layout.param); });

TEST_P(FullDiskWeek, DeletingWorksAfterwardsAndWritesResume) {
  static_cast<void>(std::fflush(nullptr));  // so that the child has nothing to write again
  const pid_t child = ::fork();
  if (child == 0) {
    start_deterministic_threads(1);
    pass_week();
    flush_log();
    static_cast<void>(std::fflush(nullptr));  // the exit status has the result
    ::_exit(HasFailure() ? 1 : 0);
  }
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

}  // namespace
}  // namespace braid::broker::full_disk_week_test
