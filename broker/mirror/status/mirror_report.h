#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/mirror/status/finding.h"
#include "broker/mirror/status/group_report.h"
#include "broker/mirror/status/mirror_notices.h"
#include "broker/partition/mirror_state.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

/// The private, unadvertised API of `braid mirror`, which brokers also use among themselves. Its requests have a
/// version 1 header, and the bodies in broker/mirror/schema.
inline constexpr std::int16_t kMirrorApiKey = 10'001;

/// The age of something that has never happened.
inline constexpr std::int64_t kNeverMs = INT64_MAX;

struct MirrorRequest {
  enum class Action : std::int8_t {
    kStatus = 0,       // of the cluster
    kLocalStatus = 1,  // of the broker that is asked
    kPromote = 2,      // begins to promote the topics, without any check
    kAbortCopies = 3,  // between brokers: a promotion aborts the transactions of `producer_ids`
  };
  Action action = Action::kStatus;
  bool refresh = false;                                 // read all configuration and offsets from the source now
  std::optional<std::vector<std::string>> topics = {};  // none: all
  std::vector<std::int64_t> producer_ids = {};
  /// If positive, kStatus compares the clusters instead, and may read the source for this long. A release without
  /// that ignores the field, whereas it closes the connection after an unknown action.
  std::int32_t check_timeout_ms = 0;
};

/// What the leader of a mirrored partition knows.
struct MirrorPartitionReport {
  std::int32_t leader_epoch = 0;
  std::int64_t end = 0;            // the high watermark
  std::int64_t source_end = -1;    // the source's; -1 if this leader has never learned it
  std::int64_t age_ms = kNeverMs;  // of `source_end`
  std::int32_t open_transactions = 0;
};

struct MirrorTopicReport {
  MirrorPhase phase = MirrorPhase::kMirroring;
  bool is_sealed = false;            // the end of every partition's mirrored records is known
  std::int32_t partition_count = 0;  // 0: there is no local copy
  MirrorError error = {};
  std::map<std::int32_t, MirrorPartitionReport> partitions = {};
  std::int64_t uncopied_offsets = -1;  // that the source of a promoted topic has beyond the copy; -1 if unknown
  bool source_grows = false;           // that number has risen within kMirrorGrowingPeriod

  /// starting, mirroring, stopped, promoting or promoted.
  std::string_view state() const;
  /// Of the partitions in this report, in offsets. None if that of one is unknown.
  std::optional<std::int64_t> reported_lag() const;
  /// The same, but none also if a partition is missing.
  std::optional<std::int64_t> lag() const;
  /// Of the oldest source end.
  std::int64_t age_ms() const;
  std::int64_t open_transactions() const;
};

/// The state of mirroring on one broker, or on several.
struct MirrorReport {
  MirrorError error = {};  // about no particular topic
  /// How long ago the last complete refresh that a MirrorRequest asked for began.
  std::int64_t refresh_age_ms = kNeverMs;
  std::map<std::string, MirrorTopicReport> topics = {};
  /// What a promotion would leave behind. Only a refresh or a check gets them, which need Alter on the cluster.
  /// A request that names topics also gets what their promotion has left behind, without an item.
  MirrorNotices notices = {};
  /// Like `refresh_age_ms` for the transactional ids alone, but a failed attempt counts too. 0 if none is to be made.
  std::int64_t transactions_attempt_age_ms = 0;
  MirrorGroupsReport groups = {};
  /// Like `refresh_age_ms` for the topics and their configuration alone, and a number that changes while it advances.
  std::int64_t topic_refresh_age_ms = 0;
  std::int64_t topic_refresh_progress = 0;

  /// Adds another broker's report. A topic is as far as it is on the broker that is furthest behind.
  void merge(const MirrorReport& other);
};

struct MirrorResponse {
  protocol::ErrorCode error_code = protocol::ErrorCode::kNone;
  std::string error_message = {};
  MirrorReport report = {};
  std::optional<std::vector<Finding>> findings = {};  // of a check
};

protocol::Bytes encode_mirror_request(const MirrorRequest& request);
protocol::Result<MirrorRequest> decode_mirror_request(protocol::ByteView body);
protocol::Bytes encode_mirror_response(const MirrorResponse& response);
protocol::Result<MirrorResponse> decode_mirror_response(protocol::ByteView body);

/// The warning about a topic with uncopied offsets, without a full stop.
std::string uncopied_offsets_text(const MirrorTopicReport& topic);

/// As `braid mirror status` and the explorer show them.
boost::json::object mirror_topic_json(const std::string& name, const MirrorTopicReport& topic);
boost::json::value mirror_error_json(const MirrorError& error);

}  // namespace braid::broker
