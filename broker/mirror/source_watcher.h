#pragma once

#include <boost/asio/awaitable.hpp>

#include "broker/mirror/runtime/round_timer.h"
#include "broker/mirror/source/source_link.h"
#include "broker/mirror/source_growth.h"

namespace braid::broker {

/// Polls the source's end offsets of promoted topics, and warns of records that will never be copied. Only the
/// controller polls. Lane only.
class SourceWatcher {
 public:
  /// Both must outlive this object.
  SourceWatcher(const MirrorContext& context, const MirrorSettings& settings)
      : context_(context),
        timer_(context, settings.refresh_interval),
        link_(context.loop(), context.config, settings) {}

  boost::asio::awaitable<void> run();

  /// Adds what is known about a promoted topic to its report.
  void describe(const protocol::Uuid& topic, MirrorTopicReport& report) const;
  SourceLink& link() { return link_; }

 private:
  const MirrorContext& context_;
  RoundTimer timer_;
  SourceGrowth growth_;
  SourceLink link_;
};

}  // namespace braid::broker
