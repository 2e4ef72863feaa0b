#include "broker/mirror/source_follower.h"

#include <algorithm>
#include <utility>

#include "broker/logging/log.h"
#include "broker/mirror/status/causes.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {

SourceFollower::SourceFollower(const MirrorContext& context, MirrorSettings settings)
    : context_(context),
      settings_(std::move(settings)),
      timer_(context, settings_.refresh_interval),
      led_(context, [this] { timer_.retry(); }),
      access_(context, settings_),
      watcher_(context, settings_),
      checker_(context, settings_),
      topics_(context, settings_),
      offsets_(context, settings_),
      transactions_(context, settings_, led_) {}

void SourceFollower::start() {
  log(LogLevel::kInfo, "mirror", "mirroring another cluster",
      {{"source", std::string(context_.config.text("mirror.bootstrap.servers"))}});
  context_.registry.add_listener(*this);
  spawn(context_.loop(), access_.run());
  spawn(context_.loop(), watcher_.run());
  spawn(context_.loop(), run());
  spawn(context_.loop(), offsets_.run());
  spawn(context_.loop(), transactions_.run());
}

void SourceFollower::stop() {
  std::vector<SourceLink*> links{&topics_.link(), &offsets_.link(), &transactions_.link()};
  for (const auto& [id, fetcher] : fetchers_) links.push_back(&fetcher->link());
  links.insert(links.end(), {&access_.link(), &watcher_.link(), &checker_.link()});
  for (SourceLink* const link : links) link->cancel();
  for (SourceLink* const link : links) link->join();
}

void SourceFollower::pause(const protocol::Uuid& topic) {
  const auto& all = led_.all();
  for (auto next = all.lower_bound({topic, 0}); next != all.end() && next->first.first == topic; ++next)
    led_.pause(*next->second);
}

void SourceFollower::refresh() {
  access_.refresh();
  timer_.refresh();
  offsets_.timer().refresh();
  transactions_.timer().refresh();
}

void SourceFollower::report_rounds(MirrorReport& report) {
  report.topic_refresh_age_ms = timer_.refresh_age_ms();
  report.topic_refresh_progress = topics_.refresh_progress();
  report.refresh_age_ms = std::max({report.topic_refresh_age_ms, offsets_.timer().refresh_age_ms(),
                                    transactions_.refresh_age_ms(), access_.refresh_age_ms()});
  report.groups = offsets_.report();
}

MirrorError SourceFollower::error() const {
  MirrorError found = topics_.error();
  keep_worse(found, access_.error());
  keep_worse(found, offsets_.error());
  keep_worse(found, transactions_.error());
  return found;
}

MirrorError SourceFollower::error_of(const TopicImage& topic, bool of_refresh) const {
  MirrorError found = topics_.error_of(topic.name, &topic);
  const auto& all = led_.all();
  for (auto next = all.lower_bound({topic.id, 0}); next != all.end() && next->first.first == topic.id; ++next) {
    keep_worse(found, next->second->error);
    keep_worse(found, led_.start_gap(*next->second));
  }
  const auto pending = offsets_.refresh_errors().find(topic.name);
  if (of_refresh && pending != offsets_.refresh_errors().end()) keep_worse(found, pending->second);
  return found;
}

void SourceFollower::leadership_gained(Partition& partition) {
  if (partition.settings().mirror != nullptr && partition.settings().mirror->follows_source()) timer_.hurry();
}

void SourceFollower::leadership_lost(Partition& partition) {
  led_.erase({partition.topic().id, partition.place().index});
}

boost::asio::awaitable<void> SourceFollower::run() {
  while (true) {
    const bool is_refresh = co_await timer_.next();
    bool listed = false;
    if (context_.cluster_can_mirror()) listed = co_await topics_.list();
    const bool was_steady = listed && is_steady();
    if (listed) {
      if (!was_steady) assign();
      const bool created = co_await topics_.follow(is_refresh);
      if (created) timer_.hurry();
      if (is_refresh && topics_.error().empty()) timer_.refreshed();
      co_await led_.save_progress();
    }
    if (!listed || !topics_.error().empty()) timer_.retry();
    if (!was_steady || !is_steady()) log_changes();
  }
}

bool SourceFollower::is_steady() const {
  return timer_.is_periodic() && topics_.version() == assigned_topics_version_ &&
         led_.version() == assigned_led_version_ && logged_causes_.empty() && error().empty();
}

void SourceFollower::assign() {
  std::erase_if(fetchers_, [](const auto& entry) { return entry.second->has_ended(); });
  for (const auto& [id, fetcher] : fetchers_)
    if (const auto listed = topics_.source().brokers.find(id); listed != topics_.source().brokers.end())
      fetcher->set_address(listed->second);
  const auto image = context_.metadata.image();
  for (const auto& topic : image->by_id) {
    if (topic->settings->mirror == nullptr || !topic->settings->mirror->follows_source()) continue;
    const MirrorError error = topics_.error_of(topic->name, topic.get());
    const auto source = topics_.source().selected.find(topic->name);
    if (source == topics_.source().selected.end() || stops_fetching(error)) {
      pause(topic->id);
      continue;
    }
    for (std::int32_t index = 0; index < std::min(topic->partition_count, source->second.partition_count()); ++index)
      if (const Partition* const partition = context_.registry.find(topic->id, index);
          partition != nullptr && partition->is_writable())
        assign_partition(*partition, source->second);
  }
  assigned_topics_version_ = topics_.version();
  assigned_led_version_ = led_.version();
}

void SourceFollower::assign_partition(const Partition& partition, const client::TopicMetadata& source) {
  LedPartition& led = led_.add(partition);
  const client::PartitionMetadata& theirs = source.partitions[static_cast<std::size_t>(led.index)];
  // The source's broker that listed the topics may be behind the one that the partition is fetched from.
  if (!led.is_paused() && theirs.leader_epoch <= led.source_leader_epoch &&
      (theirs.leader == led.source_broker || theirs.leader_epoch >= 0))
    return;
  if (led.paused_at > timer_.began()) return timer_.retry();
  const auto address = topics_.source().brokers.find(theirs.leader);
  if (theirs.leader == client::kNoLeader || address == topics_.source().brokers.end())
    return led_.fail(led, mirror_error(MirrorCause::kSourceUnavailable, "it has no leader on the source"));
  if (fetcher_of(theirs.leader, address->second) == nullptr)
    return led_.fail(led,
                     mirror_error(MirrorCause::kLocalUnavailable,
                                  "a broker fetches from at most " + std::to_string(kMirrorFetchersMax) + " others"));
  led_.resume(led, partition, theirs);
}

MirrorFetcher* SourceFollower::fetcher_of(std::int32_t broker, const client::Address& address) {
  if (const auto found = fetchers_.find(broker); found != fetchers_.end()) return found->second.get();
  if (fetchers_.size() == kMirrorFetchersMax) return nullptr;
  const auto fetcher =
      std::make_shared<MirrorFetcher>(MirrorFetcher::Shared{context_, settings_, led_, allowance_}, broker, address);
  fetchers_.emplace(broker, fetcher);
  fetcher->start();
  return fetcher.get();
}

void SourceFollower::log_changes() {
  std::map<std::string, std::string> causes;
  const auto note = [&](const std::string& topic, const MirrorError& found) {
    causes[topic] = found.cause;
    if (const auto logged = logged_causes_.find(topic); logged != logged_causes_.end() && logged->second == found.cause)
      return;
    if (topic.empty())
      return log(LogLevel::kWarning, "mirror", "cannot follow the source; retrying",
                 {{"cause", found.cause}, {"detail", found.message}});
    log(LogLevel::kWarning, "mirror", "a topic is not mirrored",
        {{"topic", topic}, {"cause", found.cause}, {"detail", found.message}});
  };
  if (const MirrorError found = error(); !found.empty()) {
    note("", found);
  } else if (logged_causes_.contains("")) {
    log(LogLevel::kInfo, "mirror", "following the source again");
  }
  const auto image = context_.metadata.image();
  const auto check = [&](const std::string& name) {
    const TopicImage* const local = image->find(name);
    const MirrorState* const state = local != nullptr ? local->settings->mirror.get() : nullptr;
    if ((state != nullptr && state->phase != MirrorPhase::kMirroring) || (local != nullptr && local->settings->view))
      return;
    MirrorError found = state != nullptr ? state->stop : MirrorError();
    keep_worse(found, state != nullptr ? error_of(*local, false) : topics_.error_of(name, local));
    if (!found.empty() && !is_transient(found)) note(name, found);
  };
  for (const auto& entry : topics_.source().selected) check(entry.first);
  for (const auto& entry : topics_.source().missing) check(entry.first);
  logged_causes_ = std::move(causes);
}

}  // namespace braid::broker
