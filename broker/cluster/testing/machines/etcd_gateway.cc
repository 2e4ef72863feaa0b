#include "broker/cluster/testing/machines/etcd_gateway.h"

#include <boost/beast/core/detail/base64.hpp>
#include <boost/json.hpp>
#include <string>
#include <utility>
#include <vector>

namespace braid::broker {
namespace {

namespace base64 = boost::beast::detail::base64;
namespace json = boost::json;

std::string bytes_in_request(const json::object& request, std::string_view field) {
  if (!request.contains(field)) return {};
  const json::string& text = request.at(field).as_string();
  std::string bytes(base64::decoded_size(text.size()), '\0');
  bytes.resize(base64::decode(bytes.data(), text.data(), text.size()).first);
  return bytes;
}

std::string bytes_for_response(std::string_view bytes) {
  std::string text(base64::encoded_size(bytes.size()), '\0');
  base64::encode(text.data(), bytes.data(), bytes.size());
  return text;
}

EtcdCondition condition_in_request(const json::object& request) {
  if (request.at("target") == "VALUE") return {bytes_in_request(request, "key"), bytes_in_request(request, "value")};
  return {bytes_in_request(request, "key"), number_in_request(request, "create_revision")};
}

std::vector<EtcdOperation> operations_in_request(const json::array& list) {
  std::vector<EtcdOperation> operations;
  for (const json::value& each : list) {
    const json::key_value_pair& only = *each.as_object().begin();
    const json::object& fields = only.value().as_object();
    if (only.key() == "request_range") {
      operations.emplace_back(EtcdGet{range_in_request(fields), number_in_request(fields, "limit")});
    } else if (only.key() == "request_put") {
      operations.emplace_back(EtcdPut{bytes_in_request(fields, "key"), bytes_in_request(fields, "value"),
                                      number_in_request(fields, "lease")});
    } else {
      operations.emplace_back(EtcdDelete{range_in_request(fields)});
    }
  }
  return operations;
}

}  // namespace

EtcdTransaction transaction_in_request(const json::object& request) {
  EtcdTransaction transaction{.then = operations_in_request(request.at("success").as_array()),
                              .otherwise = operations_in_request(request.at("failure").as_array())};
  for (const json::value& each : request.at("compare").as_array())
    transaction.conditions.push_back(condition_in_request(each.as_object()));
  return transaction;
}

EtcdRange range_in_request(const json::object& request) {
  return {bytes_in_request(request, "key"), bytes_in_request(request, "range_end")};
}

std::int64_t number_in_request(const json::object& request, std::string_view field) {
  return std::stoll(request.at(field).as_string().c_str());
}

json::object gateway_response(std::int64_t revision) {
  json::object response;
  response["header"] = {{"cluster_id", "1"}, {"revision", std::to_string(revision)}};
  return response;
}

json::object gateway_response(const EtcdResponse& response) {
  json::array results;
  for (const std::vector<EtcdEntry>& found : response.found) {
    json::object result;
    json::array& entries = result["response_range"].emplace_object()["kvs"].emplace_array();
    for (const EtcdEntry& entry : found)
      entries.push_back({{"key", bytes_for_response(entry.key)},
                         {"value", bytes_for_response(entry.value)},
                         {"create_revision", std::to_string(entry.create_revision)},
                         {"mod_revision", std::to_string(entry.mod_revision)},
                         {"lease", std::to_string(entry.lease)}});
    results.emplace_back(std::move(result));
  }
  json::object message = gateway_response(response.revision);
  message["succeeded"] = response.succeeded;
  message["responses"] = std::move(results);
  return message;
}

}  // namespace braid::broker
