#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "broker/cluster/testing/clients/network_client.h"

namespace braid::broker {

/// Calls the coordinator of one group or transactional id. It keeps a coordinator until an error says otherwise.
class CoordinatorClient {
 public:
  enum class KeyType : std::int8_t { kGroup, kTransaction };

  /// The client must outlive this object.
  CoordinatorClient(NetworkClient& client, KeyType type, std::string key)
      : client_(client), type_(type), key_(std::move(key)) {}

  const std::string& key() const { return key_; }
  /// Asks once, unless the coordinator is known.
  std::optional<HostId> find();

  /// Repeats the request until `error_of` finds no retriable error in its response, which is never null.
  template <class Response, class Request, class ErrorOf>
  NetworkClient::Owned<Response> call(const Request& request, std::int16_t version, ErrorOf error_of,
                                      std::chrono::milliseconds server_wait = {}) {
    for (;; client_.sleep(kClientBackoffMin)) {
      auto response = client_.call<Response>(find(), request, version, server_wait);
      const auto error = response == nullptr ? protocol::ErrorCode::kNetworkException : error_of(response->message);
      if (!must_retry(Request::kApiKey, error)) return response;
    }
  }
  /// The same for a response with one error code.
  template <class Response, class Request>
  NetworkClient::Owned<Response> call(const Request& request, std::int16_t version,
                                      std::chrono::milliseconds server_wait = {}) {
    return call<Response>(request, version, [](const Response& response) { return response.error_code; }, server_wait);
  }

  /// For a group: the stable offset, or 0 if it has none.
  std::int64_t fetch_offset(const NamedPartition& partition);

 private:
  bool must_retry(std::int16_t api_key, protocol::ErrorCode error);

  NetworkClient& client_;
  const KeyType type_;
  const std::string key_;
  std::optional<HostId> coordinator_;
};

}  // namespace braid::broker
