#include "tools/cli/client/kafka_reset_csv.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "broker/config/config_file.h"
#include "broker/config/value.h"
#include "protocol/base/printable.h"

namespace braid::broker {
namespace {

/// Kafka's tool quotes every long field, and any with a character up to the comma.
std::string to_csv_field(const std::string& name) {
  constexpr std::size_t kUnquotedBytesMax = 24;
  std::string text = ::isatty(STDOUT_FILENO) == 1 ? protocol::printable(name) : name;
  if (text.size() <= kUnquotedBytesMax && std::ranges::all_of(text, [](unsigned char c) { return c > ','; }))
    return text;
  std::string quoted = "\"";
  for (const char c : text) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

/// Removes one line, whose quoted fields may contain line breaks.
std::vector<std::string> take_csv_fields(std::string_view& text) {
  std::vector<std::string> fields(1);
  bool is_quoted = false;
  while (!text.empty()) {
    const char c = text.front();
    const bool is_doubled_quote = is_quoted && text.starts_with("\"\"");
    text.remove_prefix(is_doubled_quote ? 2 : 1);
    if (c == '"' && !is_doubled_quote) {
      is_quoted = !is_quoted;
    } else if (c == '\n' && !is_quoted) {
      break;
    } else if (c == ',' && !is_quoted) {
      fields.emplace_back();
    } else {
      fields.back() += c;
    }
  }
  return fields;
}

}  // namespace

std::string to_reset_csv(const ResetPlans& plans, bool has_groups) {
  std::string text;
  for (const auto& [group, topics] : plans)
    for (const auto& [topic, offsets] : topics)
      for (const auto& [index, offset] : offsets)
        text += fmt::format("{}{},{},{}\n", has_groups ? to_csv_field(group) + "," : "", to_csv_field(topic), index,
                            offset);
  return text + "\n";
}

Outcome<ResetPlans> load_reset_csv(const std::string& path, const std::optional<std::string>& only_group) {
  const TextFile file = load_typed_file(path);
  if (!file.problem.empty()) return Failure{"--from-file: " + file.problem};
  ResetPlans plans;
  std::string_view rest = file.text;
  for (std::size_t line = 1; !rest.empty(); ++line) {
    std::vector<std::string> fields = take_csv_fields(rest);
    if (fields.size() == 1 && trimmed(fields.front()).empty()) continue;
    if (fields.size() == 3 && only_group) fields.insert(fields.begin(), *only_group);
    const std::int64_t index = fields.size() == 4 ? parse_integer(trimmed(fields[2])).value_or(-1) : -1;
    const std::int64_t offset = fields.size() == 4 ? parse_integer(trimmed(fields[3])).value_or(-1) : -1;
    if (index < 0 || index > INT32_MAX || offset < 0)
      return Failure{fmt::format("{}:{}: expected {}TOPIC,PARTITION,OFFSET", path, line, only_group ? "" : "GROUP,")};
    plans[fields[0]][fields[1]][static_cast<std::int32_t>(index)] = offset;
  }
  return plans;
}

}  // namespace braid::broker
