#include "broker/cluster/testing/machines/simulated_process.h"

namespace braid::broker {

SimulatedProcess::~SimulatedProcess() {
  kill_threads(*this);
  for (const std::weak_ptr<MemorySocket>& each : sockets_)
    if (const std::shared_ptr<MemorySocket> socket = each.lock()) socket->close();
}

std::shared_ptr<MemorySocket> SimulatedProcess::open_socket() {
  return adopt(std::make_shared<MemorySocket>(network_, host_));
}

std::shared_ptr<MemorySocket> SimulatedProcess::accept(MemorySocket& listener) { return adopt(listener.accept()); }

std::shared_ptr<MemorySocket> SimulatedProcess::adopt(std::shared_ptr<MemorySocket> socket) {
  std::erase_if(sockets_, [](const std::weak_ptr<MemorySocket>& each) { return each.expired(); });
  sockets_.push_back(socket);
  return socket;
}

}  // namespace braid::broker
