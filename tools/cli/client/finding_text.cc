#include "tools/cli/client/finding_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <string_view>
#include <utility>

#include "protocol/base/printable.h"

namespace braid::broker {
namespace {

constexpr std::size_t kShownItemsMax = 5;
constexpr std::size_t kShownMessagesMax = 10;

using SimilarFindings = std::vector<const Finding*>;

std::string command_of(const Finding& finding, const std::string& connection) {
  if (finding.fix.program.empty()) return {};
  return fmt::format("{} {} {}", finding.fix.program, connection, finding.fix.arguments);
}

std::int64_t item_count(std::span<const Finding* const> findings) {
  std::int64_t sum = 0;
  for (const Finding* const each : findings) sum += each->count;
  return sum;
}

void add_similar_lines(const std::string& title, const SimilarFindings& similar, const std::string& connection,
                       bool is_complete, std::vector<std::string>& lines) {
  const Finding& first = *similar.front();
  const std::string count = first.item.empty() && first.count == 1 ? "" : fmt::format(" ({})", item_count(similar));
  lines.push_back(fmt::format("{}{}{}{}", title, count, first.message.empty() ? "" : ": ", first.message));
  const std::size_t shown = is_complete ? similar.size() : std::min(similar.size(), kShownItemsMax);
  for (const Finding* const each : std::span(similar).first(shown)) {
    if (!each->item.empty()) lines.push_back("  " + each->item);
    if (!each->fix.program.empty()) lines.push_back("    " + command_of(*each, connection));
  }
  if (shown < similar.size())
    lines.push_back(fmt::format("  and {} more", item_count(std::span(similar).subspan(shown))));
}

}  // namespace

std::string connection_arguments(const SessionOptions& options) {
  std::string servers;
  for (const client::Address& server : options.servers)
    servers.append(servers.empty() ? "" : ",").append(server.text());
  std::string arguments = "--bootstrap-server " + shell_word(servers);
  if (!options.command_config.empty()) arguments += " --command-config " + shell_word(options.command_config);
  return arguments;
}

std::vector<std::string> finding_lines(std::span<const Finding> findings, const std::string& connection,
                                       bool is_complete) {
  struct Section {
    std::vector<SimilarFindings> groups;
    std::map<std::pair<std::string_view, bool>, std::size_t> places;  // by message, and whether it has an item
  };
  std::vector<std::string> titles;
  std::map<std::string, Section> sections;
  for (const Finding& finding : findings) {
    std::string title = fmt::format("{}, {}", finding.kind, finding.status);
    std::ranges::replace(title, '_', ' ');
    Section& section = sections[title];
    if (section.groups.empty()) titles.push_back(title);
    const auto [place, is_new] =
        section.places.try_emplace({finding.message, finding.item.empty()}, section.groups.size());
    if (is_new) section.groups.emplace_back();
    section.groups[place->second].push_back(&finding);
  }
  std::vector<std::string> lines;
  for (const std::string& title : titles) {
    std::size_t shown = 0;
    std::int64_t omitted = 0;
    for (const SimilarFindings& similar : sections[title].groups) {
      if (is_complete || similar.front()->item.empty() || ++shown <= kShownMessagesMax) {
        add_similar_lines(title, similar, connection, is_complete, lines);
      } else {
        omitted += item_count(similar);
      }
    }
    if (omitted > 0) lines.push_back(fmt::format("{}: {} more with other messages", title, omitted));
  }
  for (std::string& line : lines) line = protocol::printable(line);
  return lines;
}

boost::json::array findings_json(std::span<const Finding> findings, const std::string& connection) {
  const auto or_null = [](const std::string& text) {
    return text.empty() ? boost::json::value(nullptr) : boost::json::value(text);
  };
  boost::json::array rows;
  for (const Finding& each : findings)
    rows.push_back(boost::json::object{{"kind", each.kind},
                                       {"status", each.status},
                                       {"item", or_null(each.item)},
                                       {"count", each.count},
                                       {"needs_action", each.needs_action},
                                       {"message", or_null(each.message)},
                                       {"command", or_null(command_of(each, connection))}});
  return rows;
}

boost::json::array finding_counts(std::span<const Finding> findings) {
  std::map<std::pair<std::string_view, std::string_view>, std::int64_t> counts;
  for (const Finding& each : findings) counts[{each.kind, each.status}] += each.count;
  boost::json::array rows;
  for (const std::string_view kind : FindingKind::kAll) {
    boost::json::object row;
    row["kind"] = kind;
    for (const std::string_view status : FindingStatus::kAll) row[status] = counts[{kind, status}];
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace braid::broker
