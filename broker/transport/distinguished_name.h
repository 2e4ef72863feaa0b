#pragma once

#include <openssl/types.h>

#include <string>

namespace braid::broker {

/// RFC 2253 text as Java's X500Principal writes it, so that ACLs and mapping rules from Kafka keep matching. OpenSSL's
/// own form differs in its escapes and in attributes such as emailAddress.
std::string distinguished_name(const X509_NAME& name);

}  // namespace braid::broker
