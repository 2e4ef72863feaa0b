#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/mirror/status/mirror_report.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// The decisions of `braid mirror promote`: docs/internals/decisions/mirroring.md. It does no I/O and reads no clock.
/// Its driver sends request() to any broker and passes the result to advance(), until that returns true or fails. All
/// times are seconds on the driver's monotonic clock.
class Promotion {
 public:
  struct Options {
    std::vector<std::string> topics = {};  // empty: all
    bool force = false;
    double timeout_seconds = 60;  // without progress
  };

  Promotion(Options options, double now);

  MirrorRequest request() const;
  /// `asked_at` is when the request was sent. Returns whether the topics are writable. The message of a failure says
  /// whether anything was promoted.
  Outcome<bool> advance(const Outcome<MirrorReport>& response, double asked_at, double now);

  /// How long the driver waits before the next status request.
  double pause_seconds() const { return pause_seconds_; }
  /// For a progress message.
  const std::string& waiting_for() const { return waiting_for_; }
  /// The topics to promote as they were before, and the notices. It is set once request() asks for the promotion.
  /// The last step may add notices.
  const MirrorReport& accepted() const { return accepted_; }

 private:
  enum class Stage : std::uint8_t {
    kChecking,    // until nothing would be lost
    kCommitting,  // the request that cannot be undone
    kCompleting,  // until the brokers have made the topics writable
  };
  struct SeenPartition {
    std::int64_t end = -1;                              // the highest so far
    std::optional<std::int64_t> first_source_end = {};  // the first that was confirmed after the command began
  };

  Outcome<bool> step(const Outcome<MirrorReport>& response, double asked_at, double now);
  Outcome<> check(const MirrorReport& report, double asked_at, double now);
  /// Fails if the promotion must be refused.
  Outcome<bool> loses_nothing(const MirrorReport& report, double asked_at, double now);
  /// Returns whether the copy has grown since the previous report.
  Outcome<bool> follow_topic(const std::string& name, const MirrorTopicReport& topic, double asked_at);
  /// While the last copy of the groups is awaited, it counts as progress and is named.
  void follow_groups(const MirrorGroupsReport& groups, double asked_at, double now);
  /// Chooses the topics, and moves on to the request that promotes them.
  Outcome<> accept(MirrorReport report);
  std::string consequence() const;

  const Options options_;
  const double began_at_;
  double progressed_at_;
  Stage stage_ = Stage::kChecking;
  bool is_first_request_ = true;
  bool may_have_begun_ = false;
  std::optional<double> settled_at_;  // since then, the copy has had no lag and has not grown
  std::map<std::pair<std::string, std::int32_t>, SeenPartition> partitions_;
  std::int64_t group_progress_ = 0;
  std::int64_t topic_progress_ = 0;
  std::int64_t promoted_count_ = 0;
  double pause_seconds_ = 0;
  std::string waiting_for_;
  MirrorReport accepted_;
};

}  // namespace braid::broker
