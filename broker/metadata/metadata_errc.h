#pragma once

#include <boost/system/error_code.hpp>
#include <string>

#include "protocol/messages/error_code.h"

namespace braid::broker {

/// Why the metadata cannot be read or changed.
enum class MetadataErrc {
  unavailable = 1,  // etcd did not confirm the change in time; it may still take effect
  lease_lost,       // the change was conditional on this broker's lease
  diverged,         // etcd's history lacks metadata that this broker has applied
  corrupt,          // a value in etcd is missing or damaged
  invalid_topic,    // the change would make a topic invalid
  disk_timeout,     // a single broker's disk did not confirm the change in time; it may still take effect
};

boost::system::error_code make_error_code(MetadataErrc code);

/// What a client is told when MetadataLog::commit() fails.
protocol::ErrorCode commit_error_code(const boost::system::error_code& error);
std::string commit_error_message(const boost::system::error_code& error);

}  // namespace braid::broker
