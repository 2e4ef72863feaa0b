#include "tools/bench/report/site_output.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "protocol/base/printable.h"
#include "tools/bench/report/benchmark_output.h"
#include "tools/bench/report/rounds.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

std::vector<std::string> site_notes(const SiteResult& site) {
  std::vector<std::string> notes;
  notes.reserve(site.notes.size());
  for (const std::string& note : site.notes) notes.push_back(protocol::printable(note));
  for (const SitePhase& phase : site.phases) {
    if (phase.disk && site.bytes_are_own && !(phase.disk_reads_are_own && phase.disk_writes_are_own))
      notes.push_back(fmt::format("The device's counters of {} include I/O that is not the broker's.", phase.name));
    if (phase.read_seconds > 0 && !phase.caught_up)
      notes.push_back(
          fmt::format("The time limit ended {} after {} MiB.", phase.name, number_text(to_mib(phase.read_bytes))));
    if (phase.name.starts_with("cold") && phase.read_amplification &&
        decide_round(ReadSource::kDisk, *phase.read_amplification, 1) != RoundDecision::kKeep)
      notes.push_back(fmt::format("The read of {} was not cold: it took {:.2f} bytes per byte from the disk.",
                                  phase.name, *phase.read_amplification));
  }
  return notes;
}

boost::json::object site_phase_json(const SitePhase& phase) {
  boost::json::object object{{"name", phase.name},
                             {"begin_seconds", phase.begin_seconds},
                             {"seconds", phase.seconds},
                             {"write_latency_ms", latencies_json(phase.writes)},
                             {"written_mib_per_second", to_mib(phase.written_bytes) / phase.seconds}};
  if (phase.read_seconds > 0) {
    object["read_bytes"] = phase.read_bytes;
    object["read_seconds"] = phase.read_seconds;
    object["read_mib_per_second"] = to_mib(phase.read_bytes) / phase.read_seconds;
    object["caught_up"] = phase.caught_up;
  }
  if (const auto& disk = phase.disk)
    object["disk"] = boost::json::object{{"reads", disk->reads},
                                         {"read_bytes", disk->read_bytes},
                                         {"writes", disk->writes},
                                         {"written_bytes", disk->written_bytes},
                                         {"reads_are_own", phase.disk_reads_are_own},
                                         {"writes_are_own", phase.disk_writes_are_own}};
  return object;
}

}  // namespace

std::string site_text(const SiteResult& site) {
  const auto line = [](std::string_view name, const std::vector<std::string>& cells) {
    return fmt::format("  {:<9}{:>11}\n", name, fmt::join(cells, ""));
  };
  std::string text = line("", {"", "consumer", "writes", "write", "write", "disk", "disk read", "disk", "disk write"});
  text +=
      line("phase", {"seconds", "MiB/s", "measured", "p50, ms", "p99, ms", "reads/s", "MiB/s", "writes/s", "MiB/s"});
  for (const SitePhase& phase : site.phases) {
    const auto latency = [&](double percent) {
      return phase.writes.count() == 0 ? "-" : number_text(phase.writes.percentile_ms(percent));
    };
    const auto disk = [&](std::uint64_t DiskCounters::* counter, std::uint64_t unit) {
      return phase.disk ? number_text(ratio((*phase.disk).*counter, unit) / phase.seconds) : "-";
    };
    text += line(phase.name, {number_text(phase.seconds),
                              phase.read_seconds > 0 ? number_text(to_mib(phase.read_bytes) / phase.read_seconds) : "-",
                              number_text(static_cast<double>(phase.writes.count())), latency(50), latency(99),
                              disk(&DiskCounters::reads, 1), disk(&DiskCounters::read_bytes, kMiB),
                              disk(&DiskCounters::writes, 1), disk(&DiskCounters::written_bytes, kMiB)});
  }
  text += fmt::format("  {} writes per second, in batches of {} bytes on average.\n",
                      number_text(site.offered_per_second), number_text(ratio(site.bytes, site.batches)));
  if (site.backlog_bytes > 0)
    text += fmt::format("  The backlog has {} MiB, and was written in {} s.\n", number_text(to_mib(site.backlog_bytes)),
                        number_text(site.backlog_seconds));
  if (site.anonymous_bytes_max)
    text += fmt::format("  The broker's anonymous memory peaked at {} MiB.\n",
                        number_text(to_mib(*site.anonymous_bytes_max)));
  if (site.write_amplification)
    text += fmt::format("  The disk wrote {} bytes per byte.\n", number_text(*site.write_amplification));
  if (site.reconnects > 0) text += fmt::format("  Reconnected {} time(s) to follow the leaders.\n", site.reconnects);
  for (const std::string& note : site_notes(site)) text += fmt::format("  {}\n", note);
  return text;
}

boost::json::object site_json(const SiteResult& site) {
  boost::json::array phases;
  for (const SitePhase& phase : site.phases) phases.push_back(site_phase_json(phase));
  boost::json::array timeline;
  for (std::size_t second = 0; second < site.timeline.size(); ++second) {
    if (site.timeline[second].count() == 0) continue;
    boost::json::object point = latencies_json(site.timeline[second]);
    point["second"] = second;
    timeline.push_back(std::move(point));
  }
  boost::json::array notes;
  for (const std::string& note : site_notes(site)) notes.emplace_back(note);
  boost::json::object object{{"started_at_ms", site.started_at_ms},
                             {"records_per_second", site.offered_per_second},
                             {"batch_bytes", ratio(site.bytes, site.batches)},
                             {"reconnects", site.reconnects},
                             {"notes", std::move(notes)},
                             {"phases", std::move(phases)},
                             {"timeline", std::move(timeline)}};
  if (site.write_amplification) object["write_amplification"] = *site.write_amplification;
  if (site.backlog_bytes > 0)
    object["backlog"] = boost::json::object{{"bytes", site.backlog_bytes}, {"seconds", site.backlog_seconds}};
  if (site.anonymous_bytes_max) object["anonymous_bytes_max"] = *site.anonymous_bytes_max;
  if (site.has_reused_file) object["reused_file"] = *site.has_reused_file;
  return object;
}

}  // namespace braid::bench
