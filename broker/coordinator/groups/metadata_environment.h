#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/membership/group_environment.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_change.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The environment of groups in a running broker: its latest metadata image. Lane only.
class MetadataEnvironment final : public GroupEnvironment {
 public:
  /// The clock must outlive this object. The version also rises once per `refresh_interval`.
  MetadataEnvironment(const protocol::Clock& clock, std::chrono::milliseconds refresh_interval)
      : clock_(clock), started_(clock.now()), refresh_interval_(refresh_interval) {}

  /// Call it before any other function, and after each change.
  void update(std::shared_ptr<const MetadataImage> latest, std::span<const TopicChange> topics = {});
  std::shared_ptr<const MetadataImage> image() const { return image_; }

  std::optional<SubscribableTopic> find_topic(std::string_view name) const override;
  std::optional<SubscribableTopic> find_topic(const protocol::Uuid& id) const override;
  std::int64_t setting(std::string_view group_id, std::string_view key) const override;
  GroupTiming timing(std::string_view group_id, std::string_view protocol) const override;
  std::int64_t version() const override { return update_count_ + (clock_.now() - started_) / refresh_interval_; }
  bool topics_may_have_changed(std::int64_t since,
                               const std::function<bool(std::string_view)>& is_relevant) const override;
  /// The topics that were created, deleted or enlarged after the version `since`. Nothing if that is no longer known,
  /// or if the version has also risen for another reason.
  std::optional<std::vector<std::string>> only_topics_changed(std::int64_t since) const;

 private:
  struct ChangedTopic {
    std::int64_t version = 0;  // the first that has the change
    std::string name;
  };

  const protocol::Clock& clock_;
  const protocol::Instant started_;
  const std::chrono::milliseconds refresh_interval_;
  std::shared_ptr<const MetadataImage> image_;
  std::int64_t update_count_ = 0;
  std::int64_t acl_version_ = 0;             // the first that has the latest ACLs
  std::deque<ChangedTopic> changed_topics_;  // oldest first
  std::int64_t forgotten_version_ = 0;       // of the last change that was dropped from that list
};

}  // namespace braid::broker
