#include "tools/cli/client/text_table.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <vector>

#include "broker/config/value.h"
#include "protocol/base/control_characters.h"
#include "protocol/base/printable.h"

namespace braid::broker {

std::string cell_text(const boost::json::value& value) {
  std::string text;
  if (const auto* const string = value.if_string()) {
    text = protocol::printable(std::string_view(*string));
  } else if (const auto* const items = value.if_array()) {
    for (const boost::json::value& item : *items) text.append(text.empty() ? "" : ",").append(cell_text(item));
  } else if (const auto* const number = value.if_double()) {
    text = fmt::format("{}", *number);
  } else if (!value.is_null()) {
    text = protocol::printable_json(boost::json::serialize(value));
  }
  return text.empty() ? "-" : text;
}

std::string text_table(const boost::json::array& rows, std::initializer_list<std::string_view> columns) {
  constexpr std::size_t kGap = 2;
  std::vector<std::string> lines(rows.size() + 1);
  std::size_t column_begin = 0;
  for (const std::string_view column : columns) {
    std::string title = upper_case(column);
    std::ranges::replace(title, '_', '-');
    std::size_t width = 0;
    for (std::size_t i = 0; i < lines.size(); ++i) {
      const std::string cell = i == 0 ? title : cell_text(rows[i - 1].as_object().at(column));
      lines[i].resize(column_begin, ' ');
      lines[i] += cell;
      width = std::max(width, cell.size());
    }
    column_begin += width + kGap;
  }
  std::string text;
  for (const std::string& line : lines) text.append(line).append("\n");
  return text;
}

}  // namespace braid::broker
