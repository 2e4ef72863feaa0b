#include "broker/directories/testing/site_load.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {

using namespace std::chrono_literals;

SiteLoad::SiteLoad(SimulatedSite& site) : site_(site) {
  clients_.emplace_back([this] { commit(); });
  clients_.emplace_back([this] { watch_log_starts(); });
}

SiteLoad::~SiteLoad() {
  is_wanted_ = false;
  for (std::thread& client : clients_) client.join();
}

void SiteLoad::add_producer(SimulatedProducer::Kind kind, const std::set<NamedPartition>& partitions) {
  SimulatedProducer producer({site_.broker, site_.history, partitions, is_wanted_}, kind,
                             fmt::format("producer-{}", clients_.size()), site_.random.next());
  clients_.emplace_back([own = std::move(producer)] mutable { own.run(); });
}

void SiteLoad::add_operator(bool changes_topics) {
  clients_.emplace_back([this, changes_topics] { administer(changes_topics); });
}

void SiteLoad::commit() {
  constexpr std::uint64_t kGroups = 12;
  while (is_wanted_) {
    const std::string group = fmt::format("group-{}", site_.random.below(kGroups));
    // Every size occurs, so that small commits take what large ones have left.
    const std::size_t metadata_bytes = has_commit_storm_ && site_.random.chance(3, 4) ? 4000 : site_.random.below(50);
    const bool is_accepted = site_.groups.commit(group, metadata_bytes);
    if (!has_commit_storm_ || !is_accepted) site_.pause(has_commit_storm_ ? 30ms : 600ms);
  }
}

void SiteLoad::watch_log_starts() {
  for (; is_wanted_; site_.pause(400ms)) {
    const NamedPartition partition = site_.choose(site_.admin.partitions());
    if (site_.history.policy(partition.topic).retention_ms < 0) continue;
    if (const auto offsets = site_.consumer.offsets(partition)) site_.history.saw_start(partition, offsets->start);
  }
}

void SiteLoad::administer(bool changes_topics) {
  constexpr std::size_t kPartitionsMax = 7;
  for (; is_wanted_; site_.pause(changes_topics ? 1000ms : 6000ms)) {
    const NamedPartition partition = site_.choose(site_.admin.partitions());
    const std::uint64_t choice = site_.random.below(20);
    if (changes_topics && choice == 0 && site_.admin.partitions().size() < kPartitionsMax) {
      site_.add_topic(1);
    } else if (changes_topics && choice == 1 && site_.admin.partitions().size() >= kPartitionsMax) {
      site_.admin.remove_topic(partition.topic);
    } else if (choice < 6) {
      site_.consumer.read_all(partition);
    } else if (site_.admin.move(partition, site_.choose(site_.paths))) {
      count_event("moves", partition.text());
    }
    if (changes_topics) site_.admin.apply();
  }
}

}  // namespace braid::broker
