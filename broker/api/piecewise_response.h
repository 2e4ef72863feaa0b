#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <utility>

#include "broker/api/reply.h"
#include "broker/api/request.h"
#include "protocol/base/bytes.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {

/// Encodes a response about many groups or transactional ids one element at a time. It takes the memory of its wire
/// format, whereas the decoded structures are several times larger. The generated codec encodes every field, and this
/// class joins the pieces:
///
///   response = [throttle_time] count element* [tags]
///
/// A large response counts against fetch.memory.bytes. Lane only.
class PiecewiseResponse {
 public:
  /// `empty` is a response without elements, and `count` is the number of add() calls that will follow.
  template <class Response>
  PiecewiseResponse(Node& node, const ReplyHead& head, const Response& empty, std::size_t count)
      : node_(node), head_(head) {
    start(encoded_size(empty, head.version), count);
  }

  /// Appends the only element of `response`, which is not used after this returns. The result must be awaited: it lets
  /// other work run on the lane, and may wait for memory. It is false if the response has become too large.
  template <class Response>
  boost::asio::awaitable<bool> add(const Response& response) {
    tally_errors(response, reply_.errors);
    append(protocol::encode_to_bytes(response, head_.version));
    return pace();
  }

  Reply finish() &&;

 private:
  void start(std::size_t empty_bytes, std::size_t count);
  void append(protocol::ByteView encoded);
  boost::asio::awaitable<bool> pace();

  Node& node_;
  const ReplyHead head_;
  std::size_t prefix_bytes_ = 0;  // in front of the element of a response that has one
  std::size_t tags_bytes_ = 0;    // behind it
  std::size_t missing_count_ = 0;
  std::size_t element_bytes_ = 0;
  std::size_t yielded_at_bytes_ = 0;
  Reply reply_;  // the elements are in its memory
};

}  // namespace braid::broker
