#pragma once

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <initializer_list>
#include <string>
#include <string_view>

namespace braid::broker {

/// A JSON value for a terminal: "-" for null or empty, items separated by commas, control characters escaped.
std::string cell_text(const boost::json::value& value);

/// The given members of each object in `rows` as aligned columns, under their names in capitals.
std::string text_table(const boost::json::array& rows, std::initializer_list<std::string_view> columns);

}  // namespace braid::broker
