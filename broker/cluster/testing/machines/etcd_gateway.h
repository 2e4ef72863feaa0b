#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string_view>

#include "broker/metadata/etcd/etcd_store.h"

/// The server's side of etcd's JSON gateway, whose client's side is gateway_json.h. A malformed request fails a check.
namespace braid::broker {

EtcdTransaction transaction_in_request(const boost::json::object& request);
EtcdRange range_in_request(const boost::json::object& request);
std::int64_t number_in_request(const boost::json::object& request, std::string_view field);

/// A response that has only its header.
boost::json::object gateway_response(std::int64_t revision);
boost::json::object gateway_response(const EtcdResponse& response);

}  // namespace braid::broker
