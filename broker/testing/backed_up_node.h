#pragma once

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/testing/remote_jobs.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/service/tiering.h"
#include "broker/tiering/service/tiering_status.h"
#include "protocol/wire/reader.h"

namespace braid::broker {

/// A broker whose topic t has the offsets [0, 10) in the bucket, and [10, 12) only in its log, when it is backed up.
class BackedUpNodeTest : public testing::TestWithParam<const char*> {
 protected:
  using Action = RemoteRequest::Action;
  using Discard = RemoteRequest::Discard;

  void SetUp() override {
    tiered.create({{"local.retention.bytes", "0"}});
    tiered.append(10, 20);
    ASSERT_TRUE(tiered.uploads_all());
    pause_uploads();
    tiered.append(2, 20);
    ASSERT_TRUE(tiered.saves_topics());
    tiered.back_up();
  }

  void pause_uploads() {
    ASSERT_TRUE(tiered.alter({{"remote.upload.ms", "3600000"}, {"local.retention.bytes", "-2"}}).ok());
  }
  void resume_uploads() { ASSERT_TRUE(tiered.alter({{"remote.upload.ms", "0"}, {"local.retention.bytes", "0"}}).ok()); }
  void upload_separately(std::int64_t count) {
    resume_uploads();
    for (std::int64_t each = 0; each < count; ++each) {
      tiered.append(1, 20);
      ASSERT_TRUE(tiered.uploads_all());
    }
  }
  bool stops() {
    return tiered.eventually([&] { return tiered.node().node().tiering.status().foreign_writers > 0; });
  }
  RemoteResponse adopt(Discard discard = Discard::kNothing) {
    return run_job(tiered, {.action = Action::kAdopt, .discard = discard});
  }
  std::string cluster_id() { return tiered.node().node().metadata.state().cluster_id(); }

  /// Uploads the rest. The bucket then holds one intact batch for each offset, and those from `long_from` on are long.
  void expect_history(std::int64_t end, std::int64_t long_from) {
    resume_uploads();
    ASSERT_TRUE(tiered.uploads_all());
    EXPECT_EQ(tiered.node().node().tiering.status().foreign_writers, 0U);
    EXPECT_EQ(run_job(tiered, {Action::kVerify}).report.problems, std::vector<std::string>());
    EXPECT_TRUE(mentions(run_job(tiered, {Action::kList, cluster_id(), {"t"}}),
                         R"("start_offset":0,"end_offset":)" + std::to_string(end) + ","));
    std::int64_t next = 0;
    for (const ManifestEntry& object : tiered.objects()) {
      const protocol::Bytes content = *tiered.bucket().find(key_in_folder(tiered.folder(), object.name()));
      for (auto rest = protocol::ByteView(content).first(static_cast<std::size_t>(object.bytes)); !rest.empty();
           ++next) {
        protocol::Reader head(rest);
        EXPECT_EQ(head.i64(), next);
        const std::size_t size = 12 + static_cast<std::size_t>(head.i32());
        EXPECT_EQ(size > 1000, next >= long_from) << next;
        rest = rest.subspan(size);
      }
    }
    EXPECT_EQ(next, end);
  }

  TieredNode tiered{TestNode::Settings{{"storage.layout", GetParam()}}};
};

}  // namespace braid::broker
