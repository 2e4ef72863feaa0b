#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/explorer/login.h"
#include "broker/http/explorer/sources.h"
#include "broker/http/http_server.h"

namespace braid::broker {

/// The read-only web explorer and its JSON API (docs/guides/explorer.md, docs/reference/http_api.md). Used on the lane.
class Explorer {
 public:
  /// `on_loopback` says where the listener is bound, which decides unless http.explorer.enable is set.
  Explorer(const ExplorerSources& sources, bool on_loopback);

  bool enabled() const { return enabled_; }
  /// Whether the request is for the explorer, enabled or not.
  static bool handles(const HttpRequest& request);
  /// The request must outlive the call.
  boost::asio::awaitable<HttpReply> respond(const HttpRequest& request);
  /// The response that rejects the request, unless its user may describe the cluster. Works while the explorer is
  /// disabled too. The request must outlive the call.
  boost::asio::awaitable<std::optional<HttpReply>> require_login(const HttpRequest& request);

 private:
  ExplorerSources sources_for(std::string principal, const HttpRequest& request) const;

  const ExplorerSources sources_;
  ExplorerLogin login_;
  const bool enabled_;
  std::vector<std::string> allowed_hosts_;
  /// Every API response in progress holds a copy, so the use count is their number plus one.
  const std::shared_ptr<const void> in_progress_ = std::make_shared<char>();
};

}  // namespace braid::broker
