#include "broker/api/share/local_produce.h"

#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "broker/api/api_table.h"
#include "broker/api/handlers.h"
#include "broker/api/loop_tools.h"
#include "broker/runtime/wake.h"
#include "protocol/base/errc.h"

namespace braid::broker {
namespace {

struct LocalReplySink final : ReplySink {
  explicit LocalReplySink(boost::asio::io_context& loop) : done(loop) {}

  void complete(ReplySlot /*slot*/, Completion completion) override {
    if (Reply* const sent = std::get_if<Reply>(&completion)) frame = std::move(sent->frame);
    done.now();
  }
  void took_effect(ReplySlot /*slot*/) override {}

  Wake done;
  protocol::Bytes frame;
};

}  // namespace

boost::asio::awaitable<protocol::Result<protocol::Bytes>> produce_locally(Node& node, std::int16_t version,
                                                                          protocol::Bytes body) {
  const auto sink = std::make_shared<LocalReplySink>(node.lane.loop());
  const ReplyAddress address{sink, &node.lane.loop()};
  const ReplyHead head{protocol::find_api(static_cast<std::int16_t>(protocol::ApiKey::kProduce)), version};
  ClientFacts client;
  protocol::Arena arena;
  LoopTools tools;
  RequestContext context{node.facts, client, served_apis(),      head,    "",          body, arena,
                         node,       tools,  node.request_bytes, address, ReplySlot{0}};
  const protocol::Result<Answer> answer = answer_produce(context);
  if (answer.has_error()) co_return answer.error();
  if (std::holds_alternative<Later>(*answer)) co_await sink->done.wait();
  const std::size_t header_bytes = reply_header_bytes(head);
  if (sink->frame.size() < header_bytes) co_return make_error_code(protocol::Errc::malformed);
  co_return protocol::Bytes(sink->frame.begin() + static_cast<std::ptrdiff_t>(header_bytes), sink->frame.end());
}

}  // namespace braid::broker
