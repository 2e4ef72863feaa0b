#pragma once

#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "broker/tiering/store/s3/signature.h"
#include "broker/transport/http_caller.h"

namespace braid::broker {

/// A request and where it is sent.
struct S3Hop {
  HttpUrl server = {};  // with the target of the request
  std::string region = {};
  S3Request request = {};
  bool is_presigned = false;  // the target has a signature, so the request must not have another
};

/// Whether the response asks to repeat the request elsewhere, with the same method and body.
bool is_s3_redirect(const HttpCallReply& reply);

/// The next hop after such a response. `object_path` is the part of the first path after the bucket. It fails if the
/// redirect leads from HTTPS to HTTP, or would write or remove another object. Pure, and accepts any response.
Outcome<S3Hop> follow_s3_redirect(S3Hop hop, const HttpCallReply& reply, std::string_view object_path);

}  // namespace braid::broker
