#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/runtime/trigger.h"
#include "broker/tiering/catalog/catalog.h"
#include "broker/tiering/service/offset_checkpoints.h"
#include "broker/tiering/service/store_check.h"

namespace braid::broker {

class CoordinatorLog;
class GroupCoordinator;
class Peers;
class ShareCoordinator;

/// Keeps this broker's sections of the catalog current: the topics if it is the controller or a single broker, and the
/// offsets of the consumer and share groups that it coordinates. It makes no request while they do not change. Lane
/// only.
class CatalogSaver {
 public:
  /// The arguments must outlive this object.
  CatalogSaver(TieringContext& context, const StoreCheck& check, GroupCoordinator& groups, ShareCoordinator& shares,
               Peers& peers)
      : context_(context), check_(check), groups_(groups), shares_(shares), peers_(peers), work_(context.lane.loop()) {}

  void start();
  void metadata_changed(const MetadataChange& change);

 private:
  /// The leader epoch in which a section is owned, and the hash of its content.
  using Fingerprint = std::pair<std::int32_t, std::size_t>;
  struct Round {
    std::vector<CatalogSection> sections = {};
    std::vector<std::shared_ptr<CoordinatorLog>> logs = {};  // of those sections
    bool is_complete = true;
    std::map<std::int32_t, Fingerprint> fingerprints = {};

    void postpone_last_section();
  };

  boost::asio::awaitable<void> run();
  /// Whether the topics should be compared with the catalog now. It forgets their changes if so.
  bool take_due_topics(protocol::Instant now);
  /// Returns false after a failure.
  boost::asio::awaitable<bool> save_changes();
  boost::asio::awaitable<void> add_topics(const MetadataImage& image, Round& round);
  boost::asio::awaitable<bool> commit_revision(const MetadataImage& image, Fingerprint topics);
  boost::asio::awaitable<void> add_checkpoints(const MetadataImage& image, Round& round);
  boost::asio::awaitable<void> add_offsets(const MetadataImage& image, Round& round);
  boost::asio::awaitable<void> add_groups(std::shared_ptr<CoordinatorLog> led, std::int32_t section,
                                          std::function<std::vector<SavedGroup>()> list, Round& round);
  /// Returns whether the section differs from what was last saved.
  bool add_section(std::int32_t section, std::int32_t epoch, protocol::Bytes content, Round& round) const;
  boost::asio::awaitable<bool> store_round(const MetadataImage& image, const Round& round);
  boost::asio::awaitable<void> report_suspects(std::vector<UploadId> suspects);

  TieringContext& context_;
  const StoreCheck& check_;
  GroupCoordinator& groups_;
  ShareCoordinator& shares_;
  Peers& peers_;
  Trigger work_;
  OffsetCheckpoints checkpoints_;
  std::map<std::int32_t, std::weak_ptr<CoordinatorLog>> logs_;  // of the sections in checkpoints_
  protocol::Instant log_ends_at_;                               // the next attempt after a failure
  std::map<std::int32_t, Fingerprint> saved_;
  std::int64_t revision_ = 0;                           // the last that this process has committed
  Fingerprint revised_topics_;                          // which it stands for
  bool topics_may_differ_ = true;                       // in what a restore of the bucket's objects needs
  std::optional<protocol::Instant> other_changes_due_;  // when the other changes of topics are saved
  std::int64_t saved_producer_id_floor_ = 0;
  std::int64_t offsets_interval_ms_ = 0;
  protocol::Instant offsets_saved_at_ = protocol::Instant::min();
};

}  // namespace braid::broker
