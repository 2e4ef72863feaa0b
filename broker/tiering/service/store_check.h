#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>

#include "broker/runtime/trigger.h"
#include "broker/tiering/service/tiering_context.h"

namespace braid::broker {

/// Establishes that this broker may write to and delete from its object store. It probes the store at startup. Once a
/// topic is tiered, it also commits this process's writer id, and checks that the store is the one that the other
/// brokers use: the first of them stores a marker, and all others must find it. At last it checks
/// that the bucket is not newer than the metadata. Lane only.
class StoreCheck {
 public:
  /// The context must have a store, and outlive this object.
  explicit StoreCheck(TieringContext& context) : context_(context), work_(context.lane.loop()) {}

  void start();
  void metadata_changed(const MetadataChange& change);
  bool allows_changes(const MetadataImage& image) const;

 private:
  bool is_established(const MetadataImage& image) const;
  boost::asio::awaitable<void> probe();
  boost::asio::awaitable<void> run();
  /// Returns false after a failure.
  boost::asio::awaitable<bool> take_next_step();
  boost::asio::awaitable<bool> use_marker(StoreIdentity identity);
  boost::asio::awaitable<bool> compare_with_bucket();

  TieringContext& context_;
  Trigger work_;
  StoreIdentity verified_;
  std::shared_ptr<const MetadataImage> at_start_;  // null once the bucket has been compared
};

}  // namespace braid::broker
