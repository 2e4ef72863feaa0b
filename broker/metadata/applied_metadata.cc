#include "broker/metadata/applied_metadata.h"

#include <algorithm>

#include "broker/metadata/limits.h"
#include "broker/metadata/local_replicas.h"
#include "broker/metadata/security_image.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "broker/runtime/spawn.h"
#include "protocol/base/check.h"
#include "protocol/messages/meta_acl.h"
#include "protocol/messages/meta_delegation_token.h"
#include "protocol/messages/meta_quota.h"
#include "protocol/messages/meta_scram_credential.h"
#include "protocol/messages/meta_topic.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;

void replay_decision(MetadataState& state, const MetadataDecision& decision) {
  protocol::check(state.replay_change(decision).has_value(), "a record that was just made can be replayed");
}

std::vector<TopicChange> topic_changes(const MetadataImage& before, const MetadataImage& after,
                                       const std::set<protocol::Uuid>& ids) {
  std::vector<TopicChange> changes;
  for (const protocol::Uuid& id : ids) {
    TopicChange change{before.by_id.find(id), after.by_id.find(id)};
    if (change.before != nullptr || change.after != nullptr) changes.push_back(std::move(change));
  }
  return changes;
}

template <class Record>
bool is_removal(protocol::Reader& in) {
  const std::int16_t version = in.i16();
  protocol::Arena arena;
  Record record;
  protocol::check(protocol::decode(in, version, arena, record).has_value(), "a record that was just made is valid");
  return record.removed;
}

/// Clients can repeat an addition without end, but each removal needs an earlier addition.
bool is_addition(const MetadataRecord& record) {
  protocol::Reader in(record);
  switch (MetadataType{in.i16()}) {
    case MetadataType::kTopic:
      return true;
    case MetadataType::kAcl:
      return !is_removal<protocol::MetaAclData>(in);
    case MetadataType::kQuota:
      return !is_removal<protocol::MetaQuotaData>(in);
    case MetadataType::kScramCredential:
      return !is_removal<protocol::MetaScramCredentialData>(in);
    case MetadataType::kDelegationToken:
      return !is_removal<protocol::MetaDelegationTokenData>(in);
    default:
      return false;
  }
}

storage::Purpose purpose_of(const MetadataDecision& decision) {
  constexpr std::size_t kConfigRecordBytesMax = 1024;  // no value that frees space is longer
  if (std::ranges::any_of(decision, is_addition)) return storage::Purpose::kMetadata;
  storage::Purpose purpose = storage::Purpose::kUpkeep;
  for (const MetadataRecord& record : decision) {
    const MetadataType type{protocol::Reader(record).i16()};
    // Committing an upload lets the local records go.
    if (type == MetadataType::kTopicRemoved || type == MetadataType::kRemoteTopic || type == MetadataType::kRemoteStore)
      return storage::Purpose::kEssential;
    if (type == MetadataType::kConfig && record.size() <= kConfigRecordBytesMax) purpose = storage::Purpose::kConfig;
  }
  return purpose;
}

/// Fails with disk_full if the decision's partitions do not fit beside the `backlog` of earlier decisions.
Result<void> check_space_for_partitions(const MetadataDecision& decision, HostedStore& store, std::size_t backlog) {
  const auto fit = [&](std::size_t count) {
    return store.has_space_for(storage::Purpose::kMetadata, count * storage::kNewPartitionBytes);
  };
  for (const MetadataRecord& record : decision) {
    protocol::Reader in(record);
    if (MetadataType{in.i16()} != MetadataType::kTopic) continue;
    const std::int16_t version = in.i16();
    protocol::Arena arena;
    protocol::MetaTopicData topic;
    TRY_DO(protocol::decode(in, version, arena, topic));
    const auto count = static_cast<std::size_t>(topic.partition_count);
    // A store does not judge a size that exceeds its write buffer, as the sum may.
    if (!fit(count) || (backlog > 0 && !fit(backlog + count))) return make_error_code(storage::StorageErrc::disk_full);
  }
  return protocol::ok();
}

bool is_large(const MetadataImage& image) {
  return image.partition_count + image.security->acls->size() + image.resources.size() > kSnapshotItemsOnLaneMax;
}

}  // namespace

AppliedMetadata::AppliedMetadata(PartitionRegistry& registry, const Config& broker)
    : registry_(registry), empty_(broker), state_(empty_), image_(state_.image()), partition_(registry) {}

asio::awaitable<Result<void>> AppliedMetadata::load() {
  StoredMetadata found(empty_);
  const auto opened = co_await partition_.open(found);
  if (opened.has_error()) co_return opened.error();
  state_ = found.state();
  membership_ = found.membership();
  publish(MetadataExtent::kSnapshot);
  co_return protocol::ok();
}

asio::awaitable<std::string> AppliedMetadata::open_replicas() {
  const auto opened = co_await replicas_->open();
  if (opened.has_error())
    co_return "cannot create the partitions listed in the metadata log: " + opened.error().message();
  co_await registry_.restore_producers();
  if (lane_.failed()) co_return "the storage failed during startup";
  started_ = true;
  co_return std::string{};
}

Result<storage::LogPosition> AppliedMetadata::append(const MetadataDecision& decision) {
  if (compacting_) return make_error_code(storage::StorageErrc::not_yet);
  TRY_DO(check_space_for_partitions(decision, registry_.stores().metadata_store(), replicas_->backlog_size()));
  TRY(const auto end,
      partition_.append(frame_metadata(decision, MetadataExtent::kUpdate, std::nullopt), purpose_of(decision)));
  replay_decision(state_, decision);
  if (partition_.needs_compaction()) spawn(lane_.loop(), compact());
  publish(MetadataExtent::kUpdate);
  return end;
}

asio::awaitable<void> AppliedMetadata::update_outdated_topics() {
  while (state_.has_outdated_topics()) {
    co_await yield_to(lane_.loop());
    state_.update_outdated_topics();
    publish(MetadataExtent::kUpdate);
  }
}

MetadataDecision AppliedMetadata::decide_on(MetadataState& tentative, const DecideMetadata& decide) {
  tentative_ = &tentative;
  MetadataDecision decision = decide();
  tentative_ = nullptr;
  replay_decision(tentative, decision);
  return decision;
}

asio::awaitable<Result<void>> AppliedMetadata::copy(std::vector<MetadataRecord> records, MetadataExtent extent,
                                                    ClusterMembership member) {
  while (compacting_) co_await lane_.moved();
  protocol::check(!copying_, "metadata is copied by one coroutine at a time");
  MetadataState next = extent == MetadataExtent::kSnapshot ? empty_ : state_;
  const auto replayed = extent == MetadataExtent::kSnapshot ? next.replay_all(records) : next.replay_change(records);
  if (replayed.has_error()) co_return replayed.error();
  const auto framed = frame_metadata(std::move(records), extent, member);
  copying_ = true;
  const auto written = co_await partition_.write(framed);
  copying_ = false;
  if (written.has_error()) co_return written.error();
  state_ = std::move(next);
  membership_ = member;
  if (partition_.needs_compaction()) spawn(lane_.loop(), compact());
  publish(extent);
  co_await update_outdated_topics();
  co_return protocol::ok();
}

void AppliedMetadata::publish(MetadataExtent extent) {
  const auto before = image_.load();
  const auto after = state_.image();
  std::set<protocol::Uuid> ids = state_.take_changed_topics();
  image_.publish(after);
  if (!started_ || before == after) return;
  if (extent == MetadataExtent::kSnapshot) {
    for (const auto& topic : before->by_id) ids.insert(topic->id);
  }
  const std::vector<TopicChange> topics = topic_changes(*before, *after, ids);
  const MetadataChange change{*before, *after, topics};
  replicas_->update(change);
  for (const MetadataListener& listener : listeners_) listener(change);
}

std::shared_ptr<const MetadataImage> AppliedMetadata::amended_image() const {
  const auto holder = amended_.load();
  const std::optional<MetadataImage>& amended = *holder;
  return amended ? std::shared_ptr<const MetadataImage>(holder, &*amended) : nullptr;
}

void AppliedMetadata::set_amended_image(std::optional<MetadataImage> amended) {
  amended_.publish(std::make_shared<const std::optional<MetadataImage>>(std::move(amended)));
}

void AppliedMetadata::note_opening_epochs(std::span<Partition* const> opened) {
  Epochs epochs;
  for (const Partition* const partition : opened)
    if (partition->leader_epoch().value > 0)
      epochs.emplace(std::pair(partition->topic().id, partition->place().index), partition->leader_epoch().value);
  if (epochs.empty()) return;
  const auto earlier = epochs_.load();
  epochs.insert(earlier->begin(), earlier->end());
  epochs_.publish(std::make_shared<const Epochs>(std::move(epochs)));
}

void AppliedMetadata::announce_late_replicas(const std::set<protocol::Uuid>& ids) {
  if (!started_ || ids.empty()) return;
  const auto current = state_.image();
  const std::vector<TopicChange> topics = topic_changes(*current, *current, ids);
  for (const MetadataListener& listener : listeners_) listener({*current, *current, topics});
}

asio::awaitable<void> AppliedMetadata::with_snapshot(std::function<void(std::vector<MetadataRecord>)> use) {
  const MetadataState state = state_;
  const auto encode = [&] { use(state.all_records()); };
  if (!is_large(*state.image())) co_return encode();
  co_await registry_.stores().metadata_store().disk().threads().finish(lane_.loop(), encode);
}

bool AppliedMetadata::renew() {
  if (compacting_) return true;
  if (copying_ || !partition_.has_space_to_compact()) return false;
  spawn(lane_.loop(), compact());
  return true;
}

asio::awaitable<void> AppliedMetadata::compact() {
  if (copying_ || std::exchange(compacting_, true)) co_return;
  std::vector<StoredMetadataRecord> live;
  const auto frame = [&live, member = membership_](std::vector<MetadataRecord> records) {
    live = frame_metadata(std::move(records), MetadataExtent::kSnapshot, member);
  };
  auto framing = with_snapshot(frame);
  co_await std::move(framing);
  co_await partition_.compact(std::move(live));
  compacting_ = false;
  lane_.wake_moved();
}

}  // namespace braid::broker
