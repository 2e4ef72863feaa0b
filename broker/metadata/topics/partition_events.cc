#include "broker/metadata/topics/partition_events.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "broker/cluster/model/cluster_image.h"
#include "broker/cluster/model/partition_image.h"
#include "broker/logging/log.h"
#include "broker/metadata/metadata_change.h"

namespace braid::broker {
namespace {

std::string broker_list_text(const BrokerIds& brokers) {
  std::string text;
  for (const BrokerId broker : brokers) text.append(text.empty() ? "" : ",").append(std::to_string(broker));
  return text;
}

bool has_others(const BrokerIds& brokers, const BrokerIds& known) {
  return std::ranges::any_of(brokers, [&](BrokerId broker) { return !has_broker(known, broker); });
}

BrokerId writable_leader(const PartitionState& state) {
  return state.phase == PartitionPhase::kElecting ? kNoBroker : state.leader;
}

struct PartitionTransition {
  const TopicImage& topic;
  std::int32_t index = 0;
  const PartitionImage& before;
  const PartitionImage& after;
};

/// One failure changes thousands of partitions, so each kind of event gets one line with a count and an example.
class EventSummary {
 public:
  /// Returns the number of events added.
  unsigned add_if(bool happened, std::string_view message, const PartitionTransition& transition) {
    if (happened) ++lines_.try_emplace(message, Line{transition}).first->second.count;
    return happened ? 1 : 0;
  }

  void write() const {
    for (const auto& [message, line] : lines_) {
      const PartitionState& state = line.first.after.state;
      log(LogLevel::kInfo, "metadata", message,
          {{"partitions", std::to_string(line.count)},
           {"first", line.first.topic.name + "-" + std::to_string(line.first.index)},
           {"leader", std::to_string(state.leader)},
           {"epoch", std::to_string(state.leader_epoch)},
           {"replicas", broker_list_text(state.replicas)},
           {"isr", broker_list_text(state.isr)}});
    }
  }

 private:
  struct Line {
    PartitionTransition first;
    std::size_t count = 0;
  };
  std::map<std::string_view, Line> lines_;
};

void log_lossy_election(const PartitionTransition& transition) {
  const LossyElection& election = transition.after.last_lossy_election;
  log_data_loss(
      LogLevel::kWarning, "metadata",
      election.unclean
          ? "unclean leader election: records from this offset on may be lost"
          : "elected the longest log, as no replica is known to be complete: records from this offset on may be lost",
      {{"topic", transition.topic.name},
       {"partition", std::to_string(transition.index)},
       {"offset", std::to_string(election.end_offset)},
       {"leader", std::to_string(transition.after.state.leader)},
       {"epoch", std::to_string(election.leader_epoch)}});
}

void log_refused_leader(const PartitionTransition& transition) {
  log_data_loss(
      LogLevel::kError, "metadata",
      "a follower has committed records that its leader has lost; what that leader accepted since will be discarded",
      {{"topic", transition.topic.name},
       {"partition", std::to_string(transition.index)},
       {"leader", std::to_string(transition.after.state.last_leader)},
       {"high_watermark", std::to_string(transition.after.state.refusal.lost_end)},
       {"first_discarded_epoch", std::to_string(transition.after.state.refusal.divergent_epoch)}});
}

void observe_transition(const MetadataImage& image, const PartitionTransition& transition, EventSummary& summary,
                        PartitionEvents& events) {
  const PartitionState& before = transition.before.state;
  const PartitionState& after = transition.after.state;
  const bool leads = after.leader == image.node_id;
  const bool controls = image.cluster->controller == image.node_id;
  const bool lossy = transition.before.last_lossy_election != transition.after.last_lossy_election;
  if (lossy && (leads || controls)) log_lossy_election(transition);
  const bool refused = after.refusal.divergent_epoch >= 0 && before.refusal.divergent_epoch < 0;
  if (refused && (controls || has_broker(after.replicas, image.node_id))) log_refused_leader(transition);
  if (leads) {
    events.isr_shrinks += summary.add_if(has_others(before.isr, after.isr), "ISR shrank", transition);
    events.isr_expansions += summary.add_if(has_others(after.isr, before.isr), "ISR expanded", transition);
  }
  if (!controls) return;
  if (lossy && transition.after.last_lossy_election.unclean) ++events.unclean_elections;
  if (const BrokerId leader = writable_leader(after); leader != writable_leader(before)) {
    events.leader_elections += summary.add_if(leader != kNoBroker, "elected a leader", transition);
    summary.add_if(leader == kNoBroker, "no writable leader", transition);
  }
  const bool reassigned =
      before.replicas != after.replicas || before.adding != after.adding || before.removing != after.removing;
  const bool complete = after.adding.empty() && after.removing.empty();
  summary.add_if(reassigned, complete ? "reassignment completed" : "reassignment started", transition);
}

}  // namespace

void PartitionEvents::observe(const MetadataChange& change) {
  EventSummary summary;
  for (const auto& [before, after] : change.topics) {
    if (before == nullptr || after == nullptr) continue;
    for (const std::int32_t index : after->partitions.changed_since(before->partitions)) {
      if (const auto& previous = before->partitions.image(index))
        observe_transition(change.after, {*after, index, *previous, *after->partitions.image(index)}, summary, *this);
    }
  }
  summary.write();
}

}  // namespace braid::broker
