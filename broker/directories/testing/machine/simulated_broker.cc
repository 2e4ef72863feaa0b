#include "broker/directories/testing/machine/simulated_broker.h"

#include <array>
#include <chrono>
#include <cstring>
#include <utility>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/runtime/spawn.h"
#include "storage/env/io_scheduler.h"
#include "storage/env/mapped_file.h"

namespace braid::broker {
namespace {

/// Far longer than any fault lasts.
constexpr std::chrono::minutes kBrokerPatience{2};

}  // namespace

std::optional<protocol::Bytes> transmit(const Reply& reply) {
  protocol::Bytes bytes(reply.size_bytes());
  std::array<protocol::ByteView, 64> pieces;
  for (std::size_t sent = 0; sent < bytes.size();) {
    for (const protocol::ByteView piece : std::span(pieces).first(pieces_of(reply, sent, pieces))) {
      const storage::MappedFile* const file = reply.files.find(piece);
      if (file != nullptr && file->position_of(piece) + piece.size() > file->valid_bytes()) return std::nullopt;
      const auto copy = [&] { std::memcpy(bytes.data() + sent, piece.data(), piece.size()); };
      if (file == nullptr) copy();
      if (file != nullptr && !storage::access_mapped(copy)) return std::nullopt;
      sent += piece.size();
    }
  }
  return bytes;
}

void SimulatedBroker::start(const TestNode::Settings& settings) {
  stopping_ = false;
  thread_ = std::thread([this, settings] { serve(settings); });
  protocol::check(block_on(this, kBrokerPatience), "the broker starts");
}

void SimulatedBroker::serve(const TestNode::Settings& settings) {
  const storage::UnpacedIo unpaced("the lane is blocked by its own I/O");
  TestNode process(settings, volumes_);
  node_ = &process;
  wake_threads(this);
  process.run_until([this] {
    if (stopping_) return true;
    protocol::check(!node()->lane.failed(), "the metadata directory stays online");
    deliver();
    return false;
  });
  if (closes_stores_) process.close();
}

void SimulatedBroker::deliver() {
  if (node_->waiting_answers() == 0) return;
  for (Call& each : calls_) {
    if (each.has_ended) continue;
    each.completion = node_->take_answer(each.number);
    each.has_ended = each.completion.has_value();
    if (each.has_ended) wake_threads(&each);
  }
}

void SimulatedBroker::stop(bool closes_stores) {
  stopping_ = true;
  closes_stores_ = closes_stores;
  post_to(std::exchange(node_, nullptr)->node().lane.loop(), [] {});
  for (Call& each : calls_) {
    each.completion.reset();
    each.has_ended = true;
    wake_threads(&each);
  }
  thread_.join();
}

std::optional<Reply> SimulatedBroker::exchange(protocol::Bytes frame) {
  if (node_ == nullptr) return std::nullopt;
  const auto own = calls_.insert(calls_.end(), Call{node_->send(std::move(frame))});
  protocol::check(block_on(&*own, kBrokerPatience), "every request gets a response");
  std::optional<Reply> reply;
  if (own->completion) reply = std::get<Reply>(*std::move(own->completion));
  calls_.erase(own);
  return reply;
}

}  // namespace braid::broker
