#include "broker/mirror/runtime/mirror_context.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/service/producer_id_floor.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"
#include "broker/peer/peers.h"

namespace braid::broker {
namespace {

/// Fails with the reason in words.
Outcome<MirrorReport> peer_report(const protocol::Result<protocol::Bytes>& body) {
  if (body.has_error()) return Failure{body.error().message()};
  auto response = decode_mirror_response(*body);
  if (response.has_error()) return Failure{"its response is malformed"};
  if (response->error_code != protocol::ErrorCode::kNone) return Failure{response->error_message};
  return std::move(response->report);
}

}  // namespace

bool MirrorContext::is_controller() const {
  const auto image = metadata.image();
  return !metadata.clustered() || image->cluster->controller == image->node_id;
}

bool MirrorContext::cluster_can_mirror() const {
  return !metadata.clustered() || metadata.image()->cluster->level >= FeatureLevel::kFaultRecovery;
}

boost::asio::awaitable<protocol::Result<void>> change_mirrors(MetadataLog& metadata,
                                                              const std::set<protocol::Uuid>& topics,
                                                              const ChangeMirror& change) {
  return metadata.commit([&metadata, &topics, &change] {
    const auto image = metadata.state().image();
    MetadataDecision records;
    for (const protocol::Uuid& id : topics) {
      const TopicImage* const topic = image->find(id);
      if (topic == nullptr || topic->settings->mirror == nullptr) continue;
      MirrorState state = without_partitions(*topic->settings->mirror);
      if (change(*topic, state)) append_mirror_records(id, state, records);
    }
    return records;
  });
}

bool has_leader_epoch(const TopicImage& topic, std::int32_t index, storage::LeaderEpoch epoch) {
  const PartitionState* const state = topic.partitions.find(index);
  return state == nullptr || state->leader_epoch == epoch.value;
}

boost::asio::awaitable<protocol::Result<void>> keep_producer_ids_above(const MirrorContext& context,
                                                                       std::int64_t source_id) {
  const protocol::ProducerId used{std::clamp<std::int64_t>(source_id, 0, kMirrorProducerIdMax) +
                                  kMirrorProducerIdMargin};
  if (used.value < producer_id_floor(context.metadata.state().next_producer_id())) co_return protocol::ok();
  co_return co_await raise_producer_ids_above(context.metadata, used);
}

boost::asio::awaitable<ClusterReport> gather_reports(const MirrorContext& context, MirrorRequest request) {
  request.action = MirrorRequest::Action::kLocalStatus;
  auto reporting = context.local_report(request);
  ClusterReport all;
  all.report = co_await std::move(reporting);
  auto asking = ask_other_brokers(context, std::move(request), std::move(all));
  co_return co_await std::move(asking);
}

boost::asio::awaitable<ClusterReport> ask_other_brokers(const MirrorContext& context, MirrorRequest request,
                                                        ClusterReport all) {
  const auto image = context.metadata.image();
  if (!context.cluster_can_mirror()) co_return all;
  for (const auto& entry : image->cluster->brokers) {
    if (entry.first == image->node_id || !entry.second.status.alive) continue;
    Outcome<MirrorReport> theirs = Failure{"it lacks the inter-broker listener"};
    if (const Endpoint* const endpoint = entry.second.endpoint(context.peers.listener_name())) {
      auto asking =
          context.peers.exchange({endpoint->host, endpoint->port}, static_cast<protocol::ApiKey>(kMirrorApiKey), 0,
                                 encode_mirror_request(request), kMirrorPeerTimeout, PeerRole::kBroker);
      const protocol::Result<protocol::Bytes> body = co_await std::move(asking);
      theirs = peer_report(body);
    }
    if (theirs.has_value()) {
      all.report.merge(*theirs);
      continue;
    }
    all.is_complete = false;
    all.report.merge({mirror_error(MirrorCause::kLocalUnavailable,
                                   fmt::format("no status from broker {}: {}", entry.first, theirs.error().message))});
  }
  co_return all;
}

}  // namespace braid::broker
