#include "broker/metadata/topics/topic_kinds.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <string>
#include <utility>

#include "protocol/testing/document_example.h"

namespace braid::broker::topic_kinds_test {
namespace {

constexpr auto kColumns = std::to_array<std::pair<TopicKind, const char*>>({{TopicKind::kCompacted, "compacted"},
                                                                            {TopicKind::kTiered, "tiered"},
                                                                            {TopicKind::kMirror, "mirror"},
                                                                            {TopicKind::kSchedule, "schedule"},
                                                                            {TopicKind::kView, "view"},
                                                                            {TopicKind::kInternal, "internal"}});

std::string row(const std::string& title, const std::function<const char*(TopicKind, const char*)>& cell) {
  std::string text = "| " + title;
  for (const auto& [kind, name] : kColumns) text.append(" | ").append(cell(kind, name));
  return text + " |\n";
}

std::string kind_row(const std::string& title, TopicKind one) {
  return row(title, [one](TopicKind other, const char* /*name*/) {
    const auto matches = [&](const TopicKindConflict& each) {
      return std::minmax(each.one, each.other) == std::minmax(one, other);
    };
    if (one == other) return "-";
    return std::ranges::any_of(topic_kind_conflicts(), matches) ? "no" : "yes";
  });
}

std::string role_row(const std::string& title, TopicRole role) {
  return row(title, [role](TopicKind kind, const char* /*name*/) {
    const auto matches = [&](const TopicRoleConflict& each) { return each.role == role && each.kind == kind; };
    return std::ranges::any_of(topic_role_conflicts(), matches) ? "no" : "yes";
  });
}

std::string generate_table() {
  std::string table = row("kind", [](TopicKind /*kind*/, const char* name) { return name; });
  table += row("---", [](TopicKind /*kind*/, const char* /*name*/) { return "---"; });
  for (const auto& [kind, name] : kColumns) table += kind_row(name, kind);
  return table + role_row("source of a view", TopicRole::kViewSource) +
         role_row("target of a schedule topic", TopicRole::kScheduleTarget);
}

std::string read_page() {
  std::string page;
  for (const std::string& line : protocol::source_lines("docs/reference/topic_kinds.md"))
    page.append(line).append("\n");
  return page;
}

TEST(TopicKinds, TheManualHasTheCurrentTable) {
  const std::string page = read_page();
  const std::size_t begin = page.find('\n', page.find("<!-- topic kinds: begin"));
  const std::size_t end = page.find("<!-- topic kinds: end", begin);
  ASSERT_NE(end, std::string::npos);
  const std::string expected = page.substr(0, begin) + "\n\n" + generate_table() + "\n" + page.substr(end);
  if (const char* const path = std::getenv("BRAID_WRITE_TOPIC_KINDS")) std::ofstream(path) << expected;
  EXPECT_EQ(read_page(), expected) << "to regenerate the page, set BRAID_WRITE_TOPIC_KINDS to its path";
}

}  // namespace
}  // namespace braid::broker::topic_kinds_test
