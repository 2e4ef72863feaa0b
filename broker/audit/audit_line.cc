#include "broker/audit/audit_line.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <utility>
#include <vector>

#include "broker/audit/limits.h"
#include "broker/logging/audit_output.h"
#include "protocol/base/control_characters.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {
namespace audit_line {

namespace json = boost::json;

constexpr std::string_view kComponent = "audit";

/// Bytes that are not UTF-8 become \xNN, so that different names stay different.
std::string bounded_text(std::string_view text, const AuditLineLimits& limits) {
  std::string shown;
  std::string_view rest = text;
  while (!rest.empty() && shown.size() < limits.text_bytes_max) {
    const std::size_t bytes = protocol::utf8_sequence_bytes(rest);
    shown +=
        bytes > 0 ? std::string(rest.substr(0, bytes)) : fmt::format("\\x{:02x}", static_cast<std::uint8_t>(rest[0]));
    rest.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  return rest.empty() ? shown : fmt::format("{}… ({} bytes)", shown, text.size());
}

// NOLINTNEXTLINE(misc-no-recursion): the broker chooses the depth, not the client
json::value bounded(const json::value& value, const AuditLineLimits& limits) {
  if (const json::string* const text = value.if_string()) return json::value(bounded_text(*text, limits));
  if (const json::array* const items = value.if_array()) {
    json::array shown;
    for (std::size_t i = 0; i < std::min(items->size(), limits.members_max); ++i)
      shown.push_back(bounded((*items)[i], limits));
    if (shown.size() < items->size()) shown.emplace_back(fmt::format("… ({} items)", items->size()));
    return shown;
  }
  const json::object* const members = value.if_object();
  if (members == nullptr) return value;
  json::object shown;
  for (const auto* member = members->begin();
       member != members->begin() + std::min(members->size(), limits.members_max); ++member)
    shown[bounded_text(member->key(), limits)] = bounded(member->value(), limits);
  if (shown.size() < members->size()) shown["omitted_keys"] = members->size() - shown.size();
  return shown;
}

json::value text_or_null(std::string_view text) { return text.empty() ? json::value() : json::value(text); }

/// Keys are not quoted in text and logfmt, and a client chooses some of them.
std::string plain_key(std::string_view key) {
  constexpr std::string_view kPlain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  std::string shown;
  for (const char c : key)
    shown += kPlain.find(c) != std::string_view::npos ? std::string(1, c)
                                                      : fmt::format("%{:02X}", static_cast<std::uint8_t>(c));
  return shown;
}

std::string plain_value(const json::value& value) {
  if (const json::string* const text = value.if_string()) return {text->data(), text->size()};
  return value.is_double() ? fmt::format("{}", value.get_double()) : json::serialize(value);
}

using FlatFields = std::vector<std::pair<std::string, std::string>>;

// NOLINTNEXTLINE(misc-no-recursion): as above
void flatten(const json::object& fields, const std::string& prefix, FlatFields& flat) {
  for (const auto& field : fields) {
    std::string key = prefix + plain_key(field.key());
    if (const json::object* const nested = field.value().if_object()) {
      flatten(*nested, key + ".", flat);
    } else if (const json::array* const items = field.value().if_array()) {
      std::vector<std::string> texts;
      for (const json::value& item : *items) texts.push_back(plain_value(item));
      flat.emplace_back(std::move(key), fmt::format("{}", fmt::join(texts, ",")));
    } else if (!field.value().is_null()) {
      flat.emplace_back(std::move(key), plain_value(field.value()));
    }
  }
}

std::string render_flat(LogFormat format, std::string_view message, const json::object& fields) {
  FlatFields flat;
  flatten(fields, "", flat);
  std::vector<LogField> listed;
  listed.reserve(flat.size());
  for (auto& [key, value] : flat) listed.push_back({key, std::move(value)});
  return render_fields(format, kComponent, message, listed);
}

std::string render_json(std::string_view message, const json::object& fields) {
  const std::string members = json::serialize(fields);
  return render_fields(LogFormat::kJson, kComponent, message, {}) + "," + members.substr(1, members.size() - 2);
}

}  // namespace audit_line
}  // namespace

boost::json::object audit_fields(std::int64_t node_id, const AuditSource& source, const AuditEntry& entry) {
  using audit_line::text_or_null;
  boost::json::object fields;
  fields["node_id"] = node_id;
  fields["principal"] = source.principal;
  fields["token"] = text_or_null(source.token);
  fields["address"] = source.address;
  fields["client_id"] = text_or_null(std::string_view(source.client_id).substr(0, kAuditClientIdBytesMax));
  fields["operation"] = source.operation;
  fields["resource"] = entry.resource;
  fields["result"] = audit_result_name(entry.result());
  fields["validate_only"] = entry.validate_only;
  fields["change"] = entry.change;
  fields["error"] = text_or_null(entry.status.ok() ? "" : protocol::name(entry.status.error));
  fields["error_message"] = text_or_null(entry.status.ok() ? std::string_view() : entry.status.message);
  return std::move(
      audit_line::bounded(std::move(fields), entry.is_change() ? kAuditChangeLimits : kAuditRefusalLimits).as_object());
}

boost::json::object suppression_fields(std::int64_t node_id, const AuditSource& source, AuditResult result,
                                       std::int64_t count) {
  using audit_line::text_or_null;
  boost::json::object fields;
  fields["node_id"] = node_id;
  fields["principal"] = text_or_null(source.principal);
  fields["address"] = text_or_null(source.address);
  fields["operation"] = text_or_null(source.operation);
  fields["result"] = audit_result_name(result);
  fields["suppressed"] = count;
  return std::move(audit_line::bounded(std::move(fields), kAuditRefusalLimits).as_object());
}

std::string render_audit_line(LogFormat format, protocol::WallTime time, std::string_view message,
                              const boost::json::object& fields) {
  const std::string rendered = format == LogFormat::kJson ? audit_line::render_json(message, fields)
                                                          : audit_line::render_flat(format, message, fields);
  return format_log_line(format, time, protocol::printable_json(rendered));
}

}  // namespace braid::broker
