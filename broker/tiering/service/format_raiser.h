#pragma once

#include <boost/asio/awaitable.hpp>

#include "broker/tiering/service/tiering_context.h"

namespace braid::broker {

/// Raises the format version of the metadata directory once a topic is tiered. Earlier releases would also refuse the
/// metadata, but only after they have written to the directory, and with an error that suggests damage. Lane only.
class FormatRaiser {
 public:
  /// The context must outlive this object.
  explicit FormatRaiser(TieringContext& context) : context_(context) {}

  /// Call it at startup and for each change.
  void observe(const MetadataImage& image);

 private:
  boost::asio::awaitable<void> run();

  TieringContext& context_;
  bool has_begun_ = false;
};

}  // namespace braid::broker
