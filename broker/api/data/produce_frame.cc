#include "broker/api/data/produce_frame.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/api/loop_tools.h"
#include "broker/api/node.h"
#include "broker/partition/lane_services.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {
namespace {

struct ProduceFrameMemory {
  ByteShare share;  // declared first, so that it is returned after the memory
  protocol::RecycledBytes bytes;
};

}  // namespace

ProduceFrame take_produce_frame(const RequestContext& context, std::size_t extra_bytes) {
  ProduceFrame frame;
  auto memory = std::allocate_shared<ProduceFrameMemory>(protocol::RecyclingAllocator<ProduceFrameMemory>());
  if (context.frame_memory != nullptr) {
    memory->bytes.swap(*context.frame_memory);
    frame.body = context.body;
  } else {
    memory->bytes.resize(context.body.size());
    std::ranges::copy(context.body, memory->bytes.data());
    frame.body = memory->bytes;
  }
  memory->share = ByteShare(context.request_bytes, 0);
  memory->share.become(memory->bytes.size() + extra_bytes);
  frame.loan.owner = std::move(memory);
  if (!context.node.lane.here()) frame.loan.copies = context.tools.copies;
  return frame;
}

}  // namespace braid::broker
