#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/settings.h"
#include "broker/config/storage_design.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class Authentication;
struct AdvertisedAddress;
struct NewTopic;

/// What a broker does only for tests.
struct TestOptions {
  bool allows_faults = false;     // unless it is a member of a cluster
  bool stops_with_input = false;  // the end of standard input is a request to stop
  /// Called once clients are served, with the address of each listener. It may be empty.
  std::function<void(const std::vector<AdvertisedAddress>&)> on_ready = {};
};

/// The broker as a whole: the only place where loops, listeners and connections are wired together.
class Broker {
 public:
  /// `config`, `authentication` and `clock` outlive it.
  Broker(BrokerSettings settings, const Config& config, Authentication& authentication, const protocol::Clock& clock,
         TestOptions test_options = {});
  ~Broker();
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;

  /// Opens the data directory and binds all listeners. Empty when that worked, or a signal asked for a stop meanwhile;
  /// otherwise why it can't start, for the operator. With `design`, a stored dynamic setting that selects another one
  /// prevents the start.
  [[nodiscard]] std::string open(const std::optional<StorageDesign>& design);

  /// Between open() and run(), on a single broker. Creates the topic unless one with its name exists. Returns why that
  /// failed, or an empty string.
  [[nodiscard]] std::string ensure_topic(NewTopic topic);

  /// After open(). Serves on this thread and others until a signal asks for a stop. Returns the exit code: 0 after a
  /// clean stop, 1 when replies had to be given up, because a second signal came or stop.drain.max.ms had passed, or
  /// when the disk failed.
  int run();
  /// After run(). Whether a secondary directory is or was offline. A thread may still hang on its disk, and the
  /// destructor would wait for it.
  bool may_have_hung_threads() const;

 private:
  class Wiring;
  const std::unique_ptr<Wiring> wiring_;
};

}  // namespace braid::broker
