#pragma once

#include <boost/json/value.hpp>
#include <boost/system/error_code.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/http/explorer/query.h"
#include "broker/http/http_server.h"

namespace braid::broker {

namespace json = boost::json;

enum class HttpStatus : std::uint16_t {
  kOk = 200,
  kBadRequest = 400,
  kUnauthorized = 401,
  kForbidden = 403,
  kNotFound = 404,
  kFailed = 500,
  kUnavailable = 503
};

/// Invalid UTF-8 in strings, which clients can put into names, becomes U+FFFD.
HttpReply json_response(const json::object& body, HttpStatus status = HttpStatus::kOk);
HttpReply error_response(HttpStatus status, std::string_view message);
/// `remote_failure` is last_remote_failure(), which explains an error of the object store.
HttpReply read_error_response(const boost::system::error_code& error, const std::string& remote_failure = {});

/// The part of a list that the parameters `skip` and `limit` select.
class ListPage {
 public:
  explicit ListPage(UrlQuery& query);

  /// Counts the next item of the whole list. If this returns true, the caller adds the item.
  bool selects_next();
  void add(json::object item);
  /// The response, with the members of `body` beside the list.
  HttpReply finish(json::object body = {});

  /// The range of indexes, for a caller that selects the items itself.
  std::int64_t begin() const { return skip_; }
  std::int64_t end() const { return skip_ > INT64_MAX - limit_ ? INT64_MAX : skip_ + limit_; }
  /// That caller's response. `body` has `total` and `items` already.
  HttpReply finish_selected(json::object body) const;

 private:
  const std::int64_t skip_;
  const std::int64_t limit_;
  std::int64_t total_ = 0;
  json::array items_;
};

}  // namespace braid::broker
