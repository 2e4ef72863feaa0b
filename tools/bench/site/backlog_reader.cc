#include "tools/bench/site/backlog_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <map>

namespace braid::bench {

class BacklogReader::Session final : public Fetcher {
 public:
  Session(BacklogReader& reader, std::vector<FetchCursor*> cursors, SitePhase& phase)
      : Fetcher(std::move(cursors), {.allows_gaps = reader.options_.is_compacted}), reader_(reader), phase_(phase) {}

 private:
  Outcome<> take_batch(FetchCursor& position, const protocol::RecordBatch& batch, double /*now*/) override {
    auto& cursor = static_cast<Cursor&>(position);
    if (reader_.options_.verify &&
        (!batch.crc_matches() || batch.base_sequence() != site_sequence(batch.base_offset())))
      return Failure{
          fmt::format("verification failed in partition {}: the batch at offset {} differs from the one written",
                      cursor.partition, batch.base_offset())};
    phase_.read_bytes += batch.bytes().size();
    cursor.bytes_left -= std::min<std::uint64_t>(cursor.bytes_left, batch.bytes().size());
    cursor.update();
    if (cursor.finished) --reader_.unfinished_;
    return {};
  }

  void finish_response(double /*sent_at*/, double now) override {
    phase_.read_seconds = now - reader_.begin_;
    if (!has_session()) reader_.lacked_session_ = true;
  }

  BacklogReader& reader_;
  SitePhase& phase_;
};

void BacklogReader::Cursor::update() {
  finished = offset >= end_offset;
  // The bytes run out early if the broker stores larger batches than it received.
  const bool is_last_fetch = bytes_left > 0 && bytes_left < kPartitionFetchBytes;
  bytes_max = is_last_fetch ? static_cast<std::int32_t>(bytes_left) : kPartitionFetchBytes;
}

Outcome<> BacklogReader::seek(std::span<const std::vector<PartitionEnd>> ends, const Deadline& deadline) {
  cursors_.resize(topics_.size());
  for (std::size_t topic = 0; topic < topics_.size(); ++topic) {
    TRY(const Offsets starts, admin_.offsets(topics_[topic], Admin::Position::kEarliest, deadline));
    for (std::size_t i = 0; i < starts.size(); ++i) {
      Cursor cursor{
          {&topics_[topic], static_cast<std::int32_t>(i), starts[i]}, ends[topic][i].offset, ends[topic][i].bytes};
      cursor.update();
      if (!cursor.finished) ++unfinished_;
      cursors_[topic].push_back(cursor);
    }
  }
  return {};
}

Outcome<> BacklogReader::read(SitePhase& phase, double seconds, const std::function<void()>& on_start,
                              const Deadline& deadline) {
  struct Assignment {
    Address address;
    std::vector<FetchCursor*> cursors;
    std::size_t bytes = 0;
  };
  const auto session = [&](Load& load) -> Outcome<> {
    TRY_DO(admin_.refresh_cluster_leaders(topics_, deadline));
    std::map<std::string, Assignment> by_leader;
    for (std::size_t topic = 0; topic < topics_.size(); ++topic) {
      for (const Leader& leader : topics_[topic].leaders) {
        for (const std::int32_t partition : leader.partitions) {
          Cursor& cursor = cursors_[topic][static_cast<std::size_t>(partition)];
          if (cursor.finished) continue;
          Assignment& assignment = by_leader[leader.address.text()];
          assignment.address = leader.address;
          assignment.cursors.push_back(&cursor);
          assignment.bytes += static_cast<std::size_t>(cursor.bytes_max);
        }
      }
    }
    std::deque<Session> sessions;
    for (const auto& [name, assignment] : by_leader) {
      const std::size_t header_bytes = kMiB + assignment.cursors.size() * kFetchPartitionHeaderBytes;
      const ConnectionOptions options{.inbox_bytes =
                                          header_bytes + std::min<std::size_t>(assignment.bytes, kFetchBytes)};
      TRY_DO(
          load.connect(assignment.address, sessions.emplace_back(*this, assignment.cursors, phase), options, deadline));
    }
    if (begin_ == kNever) {
      on_start();
      begin_ = seconds_now() - phase.read_seconds;
    }
    return load.run_until([&] { return unfinished_ == 0 || phase.read_seconds >= seconds; }, deadline);
  };
  TRY_DO(retry_in_cluster(admin_.is_cluster(), reconnects_, session));
  phase.caught_up = unfinished_ == 0;
  return {};
}

}  // namespace braid::bench
