#pragma once

#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <string_view>

#include "broker/transport/tls_context.h"

namespace braid::broker {

// Java's rules for certificates, where they differ from OpenSSL's. A trusted entry stands for a name and a key: its
// dates, constraints and usages do not apply. The extended key usage of an issuer does not apply either. RSA keys of
// 1,024 bits and SHA-1 signatures are accepted.

/// Verifies the chain of a peer in the role `peer` against the store of `chain`, and returns an X509_V_* value.
int verify_peer_chain(X509_STORE_CTX* chain, TlsRole peer);

/// How verify_peer_chain() trusts this entry further than its content suggests. Empty if it does not.
std::string_view trusted_entry_caveat(X509* entry);

/// Makes the sessions of a context in the role `own` use verify_peer_chain().
void use_java_chain_rules(SSL_CTX* context, TlsRole own);

/// Applies Java's minimum strengths to the context's own certificates. Ciphers and key exchange keep OpenSSL's.
void use_java_certificate_strengths(SSL_CTX* context);

}  // namespace braid::broker
