#pragma once

#include <memory>

#include "broker/tiering/store/object_store.h"
#include "broker/tiering/store/s3/settings.h"
#include "broker/transport/http_caller.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// A store in an S3 bucket. It uses PutObject, GetObject, ListObjectsV2, DeleteObject and DeleteObjects, and no
/// conditional or multipart request. The clock must outlive the store.
std::unique_ptr<ObjectStore> make_s3_store(S3Settings settings, std::shared_ptr<HttpCaller> http,
                                           const protocol::Clock& clock);

}  // namespace braid::broker
