#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "broker/tiering/store/object_store.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Yields `content` in pieces. `before_pass` gets the number of each pass, from 1, and may change the members.
struct TextObjectSource final : ObjectSource {
  explicit TextObjectSource(std::string text, std::size_t piece = 7)
      : content(std::move(text)), announced_bytes(content.size()), piece_bytes(piece) {}

  std::uint64_t size_bytes() const override { return announced_bytes; }
  void rewind() override {
    at = 0;
    if (before_pass) before_pass(++passes);
  }
  Outcome<protocol::ByteView> next() override {
    if (at >= fails_at) return Failure{"the log is unreadable"};
    const protocol::ByteView piece = protocol::as_bytes(std::string_view(content).substr(at, piece_bytes));
    at += piece.size();
    return piece;
  }

  std::string content;
  std::uint64_t announced_bytes;
  std::size_t piece_bytes;
  std::size_t fails_at = std::string::npos;
  std::function<void(int)> before_pass;
  int passes = 0;
  std::size_t at = 0;
};

/// The content of an object, or the cause of the error in angle brackets.
inline std::string object_text(ObjectStore& store, const std::string& key) {
  const ObjectResult<protocol::Bytes> bytes = get_object(store, key, 64 << 20);
  if (bytes.has_error()) return std::string("<").append(to_text(bytes.error().cause)).append(">");
  return std::string(protocol::as_text(*bytes));
}

/// "ok", or the cause and the message.
template <class T>
std::string object_outcome(const ObjectResult<T>& result) {
  if (result.has_value()) return "ok";
  return std::string(to_text(result.error().cause)).append(": ").append(result.error().message);
}

/// A clock that only the test moves. It starts at 2026-01-01T00:00:00Z.
struct SteppedClock final : protocol::Clock {
  protocol::Instant now() const override { return protocol::Instant(elapsed); }
  protocol::WallTime wall_now() const override { return {1'767'225'600'000 + elapsed.count()}; }

  std::chrono::milliseconds elapsed{};
};

}  // namespace braid::broker
