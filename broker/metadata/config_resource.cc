#include "broker/metadata/config_resource.h"

#include "broker/config/excerpt.h"
#include "broker/metadata/image.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

std::optional<ApiError> topic_name_objection(std::string_view name) {
  if (!is_topic_name(name))
    return ApiError{
        ErrorCode::kInvalidTopicException,
        "A topic name must consist of 1 to 249 ASCII letters, digits, '.', '_' or '-', and must not be '.' or '..'."};
  return std::nullopt;
}

std::optional<ApiError> broker_name_objection(std::string_view name, std::int32_t node_id) {
  const std::string expected = std::to_string(node_id);
  if (name == expected) return std::nullopt;
  return ApiError{ErrorCode::kInvalidRequest,
                  "Unexpected broker id, expected " + expected + ", but received " + excerpt(name)};
}

std::optional<ApiError> needs_name(std::string_view name, std::string_view of_what) {
  if (!name.empty()) return std::nullopt;
  return ApiError{ErrorCode::kInvalidRequest, "The name of " + std::string(of_what) + " must not be empty."};
}

}  // namespace

std::optional<ApiError> resource_objection(ConfigResource type, std::string_view name, std::int32_t node_id) {
  switch (type) {
    case ConfigResource::kTopic:
      return topic_name_objection(name);
    case ConfigResource::kBroker:
      return name.empty() ? std::nullopt : broker_name_objection(name, node_id);
    case ConfigResource::kBrokerLogger:
      return broker_name_objection(name, node_id);
    case ConfigResource::kClientMetrics:
      return needs_name(name, "a client metrics subscription");
    case ConfigResource::kGroup:
      return needs_name(name, "a group");
  }
  return ApiError{ErrorCode::kInvalidRequest, "Unsupported resource type: " + std::to_string(static_cast<int>(type))};
}

}  // namespace braid::broker
