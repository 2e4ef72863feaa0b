#include "broker/tiering/store/detaching_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "broker/tiering/store/limits.h"
#include "broker/tiering/store/object_checks.h"

namespace braid::broker {
namespace {

/// What the store shares with its threads, which may outlive it.
struct DetachableCalls {
  std::mutex mutex;
  std::condition_variable changed;
  // Guarded by mutex.
  bool cancelled = false;
  std::size_t detached_count = 0;
};

/// One call. Its thread reads the content of a put from it, and the waiting thread supplies copies of the pieces.
struct DetachableCall final : ObjectSource {
  DetachableCall(std::shared_ptr<DetachableCalls> all, std::uint64_t bytes)
      : calls(std::move(all)), content_bytes(bytes) {}

  std::uint64_t size_bytes() const override { return content_bytes; }

  void rewind() override {
    const std::scoped_lock lock(calls->mutex);
    rewinds = true;
  }

  Outcome<protocol::ByteView> next() override {
    std::unique_lock lock(calls->mutex);
    wants_piece = true;
    calls->changed.notify_all();
    calls->changed.wait(lock, [this] { return !wants_piece || detached; });
    if (detached) return Failure{"the call was abandoned"};
    if (source_failure) return *source_failure;
    return protocol::ByteView(piece);
  }

  /// Gathers pieces, because they may be as small as one record batch.
  void fill_from(ObjectSource& source) {
    if (std::exchange(rewinds, false)) source.rewind();
    piece.clear();
    source_failure.reset();
    while (piece.size() < kObjectFileWriteBytes) {
      const Outcome<protocol::ByteView> more = source.next();
      if (more.has_error()) source_failure = more.error();
      if (more.has_error() || more->empty()) return;
      piece.insert(piece.end(), more->begin(), more->end());
    }
  }

  void finish() {
    const std::scoped_lock lock(calls->mutex);
    finished = true;
    if (detached) --calls->detached_count;
    calls->changed.notify_all();
  }

  const std::shared_ptr<DetachableCalls> calls;
  const std::uint64_t content_bytes;
  // Guarded by the mutex.
  bool wants_piece = false;
  bool finished = false;
  bool detached = false;
  // These belong to the waiting thread while a piece is wanted.
  bool rewinds = false;
  protocol::Bytes piece;
  std::optional<Failure> source_failure;
};

class DetachingObjectStore final : public ObjectStore {
 public:
  DetachingObjectStore(std::shared_ptr<ObjectStore> inner, std::chrono::milliseconds timeout)
      : inner_(std::move(inner)), timeout_(timeout) {}

  ObjectResult<> put(const std::string& key, ObjectSource& source) override {
    return call<void>("write", key, &source,
                      [key](ObjectStore& store, ObjectSource& relayed) { return store.put(key, relayed); });
  }

  ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) override {
    return call<ObjectPart>("read", key, nullptr, [key, range](ObjectStore& store, ObjectSource& /*empty*/) {
      return store.get(key, range);
    });
  }

  /// Each page of keys gets the whole timeout.
  ObjectResult<> remove(std::span<const std::string> keys) override {
    for (const std::string& key : keys) TRY_DO(require_object_key("remove", key));
    while (!keys.empty()) {
      const std::span<const std::string> page = keys.first(std::min(keys.size(), kObjectPageEntriesMax));
      auto work = [copy = std::vector<std::string>(page.begin(), page.end())](
                      ObjectStore& store, ObjectSource& /*empty*/) { return store.remove(copy); };
      TRY_DO(call<void>("remove", page.front(), nullptr, std::move(work)));
      keys = keys.subspan(page.size());
    }
    return {};
  }

  ObjectResult<ObjectPage> list(const ObjectQuery& query) override {
    return call<ObjectPage>("list", query.prefix, nullptr,
                            [query](ObjectStore& store, ObjectSource& /*empty*/) { return store.list(query); });
  }

  void cancel() override {
    inner_->cancel();
    const std::scoped_lock lock(calls_->mutex);
    calls_->cancelled = true;
    calls_->changed.notify_all();
  }

  std::string url() const override { return inner_->url(); }

 private:
  /// `work` must own everything that it uses.
  template <class T>
  ObjectResult<T> call(std::string_view verb, std::string_view key, ObjectSource* source,
                       std::function<ObjectResult<T>(ObjectStore&, ObjectSource&)> work) {
    const auto result = std::make_shared<ObjectResult<T>>();
    TRY_DO(run(verb, key, source, [result, store = inner_, owned = std::move(work)](ObjectSource& relayed) {
      *result = owned(*store, relayed);
    }));
    return std::move(*result);
  }

  ObjectResult<> run(std::string_view verb, std::string_view key, ObjectSource* source,
                     std::function<void(ObjectSource&)> work) {
    const auto started = std::make_shared<DetachableCall>(calls_, source != nullptr ? source->size_bytes() : 0);
    TRY_DO(admit(verb, key));
    std::thread thread;
    try {
      thread = std::thread([started, owned = std::move(work)] {
        owned(*started);
        started->finish();
      });
    } catch (const std::system_error& failure) {
      return object_error(ObjectErrorCause::kUnavailable, verb, key, failure.what());
    }
    if (await_end(*started, source)) {
      thread.join();
      return {};
    }
    thread.detach();
    TRY_DO(admit(verb, key));
    return no_response(verb, key);
  }

  ObjectResult<> admit(std::string_view verb, std::string_view key) const {
    const std::scoped_lock lock(calls_->mutex);
    if (calls_->cancelled) return cancelled_object_call(verb, key);
    if (calls_->detached_count >= kDetachedObjectCallsMax) return no_response(verb, key);
    return {};
  }

  ObjectError no_response(std::string_view verb, std::string_view key) const {
    return object_error(ObjectErrorCause::kUnavailable, verb, key, fmt::format("{} does not respond", url()));
  }

  /// Returns false if the call is abandoned.
  bool await_end(DetachableCall& started, ObjectSource* source) const {
    std::unique_lock lock(calls_->mutex);
    const auto has_progressed = [&] { return started.finished || started.wants_piece; };
    for (;;) {
      calls_->changed.wait_for(lock, timeout_, [&] { return has_progressed() || calls_->cancelled; });
      if (calls_->cancelled) calls_->changed.wait_for(lock, kCancelledObjectCallWait, has_progressed);
      if (started.finished) return true;
      if (!started.wants_piece || source == nullptr) break;
      lock.unlock();
      started.fill_from(*source);
      lock.lock();
      started.wants_piece = false;
      calls_->changed.notify_all();
    }
    started.detached = true;
    ++calls_->detached_count;
    calls_->changed.notify_all();
    return false;
  }

  const std::shared_ptr<ObjectStore> inner_;
  const std::chrono::milliseconds timeout_;
  const std::shared_ptr<DetachableCalls> calls_ = std::make_shared<DetachableCalls>();
};

}  // namespace

std::unique_ptr<ObjectStore> make_detaching_store(std::shared_ptr<ObjectStore> inner,
                                                  std::chrono::milliseconds timeout) {
  return std::make_unique<DetachingObjectStore>(std::move(inner), timeout);
}

}  // namespace braid::broker
