#include "broker/api/fault.h"

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <limits>

#include "broker/config/excerpt.h"
#include "broker/metadata/image.h"
#include "protocol/messages/api.h"

namespace braid::broker {
namespace {
namespace fault_fields {

using protocol::ApiKey;
using protocol::ErrorCode;
using Value = boost::json::value;

Outcome<std::string> text(std::string_view field, const Value& value) {
  if (!value.is_string()) return Failure{std::string(field) + " must be a string"};
  return std::string(value.get_string());
}

Outcome<std::int64_t> positive(std::string_view field, const Value& value) {
  if (value.is_int64() && value.get_int64() > 0 && value.get_int64() <= std::numeric_limits<std::int32_t>::max())
    return value.get_int64();
  return Failure{std::string(field) + " must be a whole number from 1 to 2147483647"};
}

Outcome<ApiKey> api(const Value& value) {
  TRY(const std::string name, text("api", value));
  for (const ApiKey key : {ApiKey::kProduce, ApiKey::kFetch, ApiKey::kOffsetCommit, ApiKey::kEndTxn})
    if (boost::iequals(name, protocol::find_api(static_cast<std::int16_t>(key))->name)) return key;
  return Failure{"api must be Produce, Fetch, OffsetCommit or EndTxn, not " + excerpt(name)};
}

Outcome<ErrorCode> error(const Value& value) {
  constexpr std::int16_t kNamedCodeMax = 999;
  const std::string given = value.is_int64() ? std::to_string(value.get_int64())
                                             : std::string(value.is_string() ? value.get_string().subview() : "");
  for (std::int16_t code = -1; code <= kNamedCodeMax && !given.empty(); ++code)
    if (code != 0 && (given == std::to_string(code) || boost::iequals(given, protocol::name(ErrorCode{code}))))
      return ErrorCode{code};
  return Failure{"error must be the name or number of a Kafka error, such as NOT_ENOUGH_REPLICAS"};
}

/// Returns whether the field is an action.
Outcome<bool> take(std::string_view field, const Value& value, Fault& fault) {
  if (field == "error") {
    TRY(fault.error, error(value));
    fault.action = Fault::Action::kError;
    return true;
  }
  if (field == "delay_ms") {
    TRY(const std::int64_t delay_ms, positive(field, value));
    fault.delay = std::chrono::milliseconds(delay_ms);
    fault.action = Fault::Action::kDelay;
    return true;
  }
  if (field == "disconnect" || field == "lose_response") {
    if (!value.is_bool()) return Failure{std::string(field) + " must be true or false"};
    if (!value.get_bool()) return false;
    fault.action = field == "disconnect" ? Fault::Action::kDisconnect : Fault::Action::kLoseResponse;
    return true;
  }
  if (field == "api") {
    TRY(fault.api, api(value));
  } else if (field == "count") {
    TRY(fault.count, positive(field, value));
  } else if (field == "topic" || field == "group" || field == "client_id") {
    std::optional<std::string>& filter = field == "topic"   ? fault.topic
                                         : field == "group" ? fault.group
                                                            : fault.client_id;
    TRY(filter, text(field, value));
  } else {
    return Failure{"unknown field " + excerpt(field) +
                   "; a fault has api, error, delay_ms, disconnect, lose_response, topic, group, client_id and count"};
  }
  return false;
}

}  // namespace fault_fields
}  // namespace

Outcome<Fault> parse_fault(std::string_view definition) {
  boost::system::error_code malformed;
  const boost::json::value json = boost::json::parse(definition, malformed);
  if (malformed || !json.is_object() || !json.get_object().contains("api"))
    return Failure{R"(a fault is a JSON object with an api, such as {"api":"Produce","disconnect":true})"};
  Fault fault;
  int action_count = 0;
  for (const auto& field : json.get_object()) {
    if (field.value().is_null() && field.key() != "api") continue;
    TRY(const bool is_action, fault_fields::take(field.key(), field.value(), fault));
    if (is_action) ++action_count;
  }
  if (action_count != 1) return Failure{"a fault needs exactly one of error, delay_ms, disconnect and lose_response"};
  if (fault.group && fault.api != protocol::ApiKey::kOffsetCommit)
    return Failure{"only OffsetCommit requests name a group; select others by client id"};
  if (fault.topic && fault.api == protocol::ApiKey::kEndTxn)
    return Failure{"EndTxn requests name no topic; select them by client id"};
  if (fault.topic && !is_topic_name(*fault.topic))
    return Failure{"'" + excerpt(*fault.topic) + "' is not a topic name"};
  return fault;
}

Outcome<> check_fault_name(std::string_view name) {
  if (is_topic_name(name) && name.find('.') == std::string_view::npos) return {};
  return Failure{"a fault's name has 1 to 249 letters, digits, '-' and '_'"};
}

}  // namespace braid::broker
