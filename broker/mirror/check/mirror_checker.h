#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>

#include "broker/mirror/runtime/mirror_context.h"
#include "broker/mirror/source/source_link.h"

namespace braid::broker {

/// Serves `braid mirror check`, one at a time. The source is read and compared on a thread of its own. Lane only.
class MirrorChecker {
 public:
  /// Both must outlive this object.
  MirrorChecker(const MirrorContext& context, const MirrorSettings& settings)
      : context_(context), settings_(settings), link_(context.loop(), context.config, settings) {}

  /// Responds with a retriable error while another check runs.
  boost::asio::awaitable<MirrorResponse> check(std::int32_t timeout_ms);

  SourceLink& link() { return link_; }

 private:
  const MirrorContext& context_;
  const MirrorSettings& settings_;
  bool is_running_ = false;
  SourceLink link_;
};

}  // namespace braid::broker
