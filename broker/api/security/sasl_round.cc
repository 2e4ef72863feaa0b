#include "broker/api/security/sasl_round.h"

#include <memory>
#include <optional>
#include <utility>

#include "broker/runtime/spawn.h"
#include "broker/runtime/workers.h"

namespace braid::broker {

void authenticate_on_worker(SaslSession& session, std::string_view message, ReplyAddress address, ReplySlot slot,
                            std::function<Completion(const SaslResponse&)> encode) {
  boost::asio::io_context& loop = *address.loop;
  auto finish = [&session, weak = std::move(address.sink), slot, respond = std::move(encode)] {
    const std::shared_ptr<ReplySink> sink = weak.lock();
    if (!sink) return;
    const std::optional<SaslResponse> response = session.finish_round();
    sink->complete(slot, response ? respond(*response) : Completion(NoReply{}));
  };
  // The session owns the round, so the queue keeps neither the message nor the work of a connection that has closed.
  session.workers().run([&loop, weak = session.begin_round(message), done = std::move(finish)] mutable {
    if (const std::shared_ptr<SaslRound> round = weak.lock()) round->run();
    post_to(loop, std::move(done));
  });
}

}  // namespace braid::broker
