#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/mirror/mirror.h"

namespace braid::broker {

boost::asio::awaitable<HttpReply> get_mirror(const ExplorerSources& sources, UrlQuery query) {
  ListPage page(query);
  const std::string filter = query.text("filter").value_or("");
  if (const auto problem = query.problem()) co_return error_response(HttpStatus::kBadRequest, *problem);
  MirrorRequest request;
  const MirrorResponse status = co_await sources.node.mirror.respond(std::move(request));
  for (const bool with_error : {true, false})
    for (const auto& [name, topic] : status.report.topics)
      if (topic.error.empty() != with_error && name.find(filter) != std::string::npos &&
          sources.may_describe(topic_resource(name)) && page.selects_next())
        page.add(mirror_topic_json(name, topic));
  json::object body;
  body["source_error"] = mirror_error_json(status.report.error);
  co_return page.finish(std::move(body));
}

}  // namespace braid::broker
