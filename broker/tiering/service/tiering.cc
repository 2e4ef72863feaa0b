#include "broker/tiering/service/tiering.h"

#include <optional>
#include <utility>

#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/runtime/spawn.h"
#include "broker/tiering/service/catalog_saver.h"
#include "broker/tiering/service/format_raiser.h"
#include "broker/tiering/service/generation_purger.h"
#include "broker/tiering/service/limits.h"
#include "broker/tiering/service/tiered_partitions.h"

namespace braid::broker {
namespace {

constexpr const char* kNoObjectStoreMessage =
    "topics are tiered, but this broker has no object store; it cannot upload or read their remote records. Set "
    "remote.log.storage.system.enable=true and remote.storage.url";

}  // namespace

Outcome<std::shared_ptr<ObjectStore>> open_tiered_storage(const Config& config) {
  const bool is_enabled = parse_boolean(config.text("remote.log.storage.system.enable")).value_or(false);
  if (is_enabled) return open_object_store(config);
  return std::shared_ptr<ObjectStore>();
}

class Tiering::Service {
 public:
  Service(PartitionRegistry& registry, MetadataLog& metadata, const DirectorySet& directories, GroupCoordinator& groups,
          ShareCoordinator& shares, Peers& peers, std::shared_ptr<ObjectStore> store)
      : context(registry, metadata, directories, std::move(store)) {
    if (context.store != nullptr) purger.emplace(context, check.emplace(context));
    if (check) saver.emplace(context, *check, groups, shares, peers);
    partitions.emplace(context, check ? &*check : nullptr);
  }

  void metadata_changed(const MetadataChange& change) {
    if (change.before.broker != change.after.broker) context.configure(*change.after.broker);
    if (!check && change.before.tiered.size() == 0 && change.after.tiered.size() > 0)
      log(LogLevel::kError, "tiering", kNoObjectStoreMessage);
    format.observe(change.after);
    if (check) check->metadata_changed(change);
    if (purger) purger->metadata_changed(change);
    if (saver) saver->metadata_changed(change);
    partitions->metadata_changed(change);
  }

  TieringContext context;
  FormatRaiser format{context};
  std::optional<StoreCheck> check;
  std::optional<GenerationPurger> purger;
  std::optional<CatalogSaver> saver;
  std::optional<TieredPartitions> partitions;
};

Tiering::Tiering(PartitionRegistry& registry, MetadataLog& metadata, const DirectorySet& directories,
                 GroupCoordinator& groups, ShareCoordinator& shares, Peers& peers, std::shared_ptr<ObjectStore> store)
    : service_(std::make_unique<Service>(registry, metadata, directories, groups, shares, peers, std::move(store))) {}

Tiering::~Tiering() { stop(); }

void Tiering::start() {
  Service& service = *service_;
  const auto image = service.context.metadata.image();
  service.context.configure(*image->broker);
  service.context.metadata.listen([&service](const MetadataChange& change) { service.metadata_changed(change); });
  if (!service.check && image->tiered.size() > 0) log(LogLevel::kError, "tiering", kNoObjectStoreMessage);
  service.format.observe(*image);
  if (service.check) service.check->start();
  if (service.purger) service.purger->start();
  if (service.saver) service.saver->start();
  service.partitions->start();
}

void Tiering::stop() { service_->context.stop(); }

boost::asio::awaitable<protocol::Result<void>> Tiering::commit_starts(std::vector<LogStartChange> changes) {
  for (std::size_t first = 0; first < changes.size();) {
    std::size_t next = first;
    const std::function<void(TieringDecision&)> decide = [&](TieringDecision& decision) {
      for (next = first; next < changes.size() && decision.bytes() < kTieringCommitBytesMax; ++next) {
        const LogStartChange& each = changes[next];
        if (const TopicImage* const topic = decision.find_led(each.topic, each.index, each.epoch))
          decision.set_state(*topic, with_start(decision.state(*topic, each.index), each.start));
      }
    };
    const protocol::Result<void> committed = co_await service_->context.commit(decide);
    if (committed.has_error()) co_return committed;
    first = next;
  }
  co_return protocol::ok();
}

TieringStatus Tiering::status() const {
  TieringStatus status = status_without_topics();
  std::optional<protocol::Uuid> after;
  while ((after = service_->partitions->add_to(status, after))) continue;
  return status;
}

boost::asio::awaitable<TieringStatus> Tiering::load_status() const {
  TieringStatus status = status_without_topics();
  std::optional<protocol::Uuid> after;
  while ((after = service_->partitions->add_to(status, after))) co_await yield_to_own_loop();
  co_return status;
}

TieringStatus Tiering::status_without_topics() const {
  const TieringContext& context = service_->context;
  const auto image = context.metadata.image();
  TieringStatus status{.is_used = context.store != nullptr || image->tiered.size() > 0,
                       .counts = context.counters.load(),
                       .problems = context.health.problems(),
                       .foreign_writers = image->tiering->foreign_writers,
                       .ended_generations = image->tiering->ended.size()};
  if (status.is_used && context.store == nullptr)
    status.problems.push_back({"identity", "not_configured", kNoObjectStoreMessage});
  return status;
}

}  // namespace braid::broker
