#pragma once

#include <cstdint>
#include <string_view>

#include "protocol/messages/18_api_versions.h"

namespace braid::broker {

/// Tells a broker's own ApiVersions requests from those of clients, whose other requests are audited.
inline constexpr std::string_view kPeerSoftwareName = "braid-broker";

/// The first version that can name the intended cluster and node.
inline constexpr std::int16_t kPeerApiVersionsVersion = 5;

/// The only ApiVersions request that a broker may send to another one.
inline protocol::ApiVersionsRequest peer_api_versions_request() {
  protocol::ApiVersionsRequest request;
  request.client_software_name = kPeerSoftwareName;
  request.client_software_version = "1";
  return request;
}

}  // namespace braid::broker
