#include <cstdlib>
#include <utility>

#include "broker/config/config.h"
#include "broker/config/file_url.h"
#include "broker/config/value.h"
#include "broker/runtime/system_clock.h"
#include "broker/tiering/store/detaching_store.h"
#include "broker/tiering/store/directory_store.h"
#include "broker/tiering/store/limits.h"
#include "broker/tiering/store/object_store.h"
#include "broker/tiering/store/s3/s3_store.h"
#include "broker/transport/tls_context.h"
#include "storage/env/posix_file_system.h"

namespace braid::broker {
namespace {

const protocol::Clock& object_store_clock() {
  static const SystemClock clock;
  return clock;
}

std::string aws_process_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

/// AWS_CA_BUNDLE is the default for the trust store, as it is for AWS's own clients.
Outcome<std::shared_ptr<TlsContext>> load_s3_tls(Config config) {
  const std::string key = "remote.storage.s3.ssl.truststore.location";
  const std::string bundle = aws_process_variable("AWS_CA_BUNDLE");
  if (config.text(key).empty() && !bundle.empty())
    config.set({key, bundle, ConfigOrigin::kEnvironment, "AWS_CA_BUNDLE"});
  return load_client_tls(config, "remote.storage.s3.");
}

Outcome<std::shared_ptr<ObjectStore>> open_s3_store(const Config& config) {
  TRY(S3Settings settings, load_s3_settings(config, aws_process_variable));
  // Without an https:// endpoint, only a redirect or a profile's role can need the trust store.
  const Outcome<std::shared_ptr<TlsContext>> loaded = load_s3_tls(config);
  if (loaded.has_error() && settings.uses_tls()) return loaded.error();
  std::shared_ptr<TlsContext> tls = loaded.has_value() ? *loaded : nullptr;
  return make_s3_store(std::move(settings), make_http_pool(std::move(tls)), object_store_clock());
}

std::shared_ptr<ObjectStore> open_directory_store(std::string_view url) {
  const std::string path = path_of_location(std::string("file").append(url.substr(url.find(':'))));
  auto open_root = [path] -> protocol::Result<std::shared_ptr<storage::FileSystem>> {
    TRY(std::shared_ptr<storage::FileSystem> files, storage::open_posix_file_system(path));
    return files;
  };
  return make_detaching_store(make_directory_store(std::string(url), std::move(open_root), object_store_clock()),
                              kObjectDirectoryTimeout);
}

}  // namespace

Outcome<std::shared_ptr<ObjectStore>> open_object_store(const Config& config) {
  const std::string key = "remote.storage.url";
  const std::string_view url = config.text(key);
  if (url.empty()) return nullptr;
  const std::string start = upper_case(url);
  if (start.starts_with("FILE:///") || (start.starts_with("FILE:/") && !start.starts_with("FILE://")))
    return open_directory_store(url);
  // A secret key may contain slashes, so the '@' can be anywhere. Other programs take keys in the query.
  // problem_with() would print the secret.
  if (url.find_first_of("@?") != std::string_view::npos)
    return Failure{key +
                   ": the URL must not contain '@' or '?'; credentials belong in remote.storage.s3.access.key.id and "
                   "remote.storage.s3.secret.access.key"};
  if (start.starts_with("S3://")) return open_s3_store(config);
  return Failure{problem_with(config, key, "must be s3://BUCKET/PREFIX or file:///PATH")};
}

}  // namespace braid::broker
