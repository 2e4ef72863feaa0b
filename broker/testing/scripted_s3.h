#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/config.h"
#include "broker/testing/test_objects.h"
#include "broker/tiering/store/s3/s3_store.h"

namespace braid::broker {

struct SeenHttpCall {
  std::string line = {};  // such as "GET 127.0.0.1:1/bucket/key"
  S3Fields headers = {};
  std::string body = {};
};

/// Answers each call with the next scripted reply, and opens no socket. One thread.
struct ScriptedHttp final : HttpCaller {
  void reply(unsigned status, std::string_view body = {},
             std::vector<std::pair<std::string, std::string>> headers = {}) {
    const protocol::ByteView bytes = protocol::as_bytes(body);
    replies.emplace_back(HttpCallReply{status, std::move(headers), {bytes.begin(), bytes.end()}});
  }
  void refuse(unsigned status, const std::string& code, const std::string& more = {}) {
    reply(status, "<?xml version=\"1.0\"?>\n<Error><Code>" + code + "</Code>" + more + "</Error>");
  }

  protocol::Result<HttpCallReply> call(const HttpCall& made) override {
    SeenHttpCall& last = seen.emplace_back();
    last.line.append(made.request.method).append(" ").append(made.server.authority).append(made.request.target);
    for (const auto& [name, value] : made.request.headers) last.headers.emplace(name, value);
    last.body = made.request.body;
    while (made.upload != nullptr && last.body.size() < made.upload->size_bytes) {
      TRY(const protocol::ByteView piece, made.upload->next());
      last.body += protocol::as_text(piece);
    }
    if (replies.empty()) {
      ADD_FAILURE() << "no reply is scripted for " << last.line;
      return HttpCallReply{.status = 400};
    }
    protocol::Result<HttpCallReply> next = std::move(replies.front());
    replies.pop_front();
    return next;
  }
  bool pause(std::chrono::milliseconds duration) override {
    pauses.push_back(duration);
    return true;
  }
  void cancel() override {}

  std::deque<protocol::Result<HttpCallReply>> replies;
  std::vector<SeenHttpCall> seen;
  std::vector<std::chrono::milliseconds> pauses;
};

/// An S3 store over ScriptedHttp. It sees only `variables`, and every endpoint is on the loopback interface.
struct ScriptedS3 {
  Outcome<S3Settings> settings() const {
    ConfigLayers layers;
    for (const auto& [name, value] : keys)
      layers.file.push_back({"remote.storage." + name, value, ConfigOrigin::kFile, {}});
    const LoadedConfig loaded = load_config(std::move(layers));
    if (!loaded.problems.empty()) return Failure{*loaded.problems.begin()};
    return load_s3_settings(loaded.config, [this](const char* name) {
      return variables.contains(name) ? variables.at(name) : std::string();
    });
  }

  ObjectStore& store() {
    if (!opened) opened = make_s3_store(*settings(), http, clock);
    return *opened;
  }

  S3Fields keys{{"url", "s3://bucket/pre/"},
                {"s3.endpoint", "http://127.0.0.1:1"},
                {"s3.sts.endpoint", "http://127.0.0.1:2"},
                {"s3.container.endpoint", "http://127.0.0.1:3"},
                {"s3.instance.endpoint", "http://127.0.0.1:4"}};
  S3Fields variables{{"AWS_ACCESS_KEY_ID", "the-key-id"}, {"AWS_SECRET_ACCESS_KEY", "the-secret"}};
  std::shared_ptr<ScriptedHttp> http = std::make_shared<ScriptedHttp>();
  SteppedClock clock = {};
  std::unique_ptr<ObjectStore> opened = {};
};

}  // namespace braid::broker
