// Host names that only DNS could offer to a running broker. compat-tests/security compares the other rules with Java.
#include "broker/transport/certificate_policy.h"

#include <gtest/gtest.h>
#include <openssl/x509v3.h>

#include "broker/transport/store_entries.h"

namespace braid::broker::certificate_policy_test {

int verify_host(const std::string& alternative_name, const std::string& host) {
  const PrivateKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
  const Certificate certificate(X509_new());
  X509_set_version(certificate.get(), X509_VERSION_3);
  X509_set_pubkey(certificate.get(), key.get());
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 0);
  const CHandle<X509_EXTENSION, X509_EXTENSION_free> names(
      X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name, ("DNS:" + alternative_name).c_str()));
  X509_add_ext(certificate.get(), names.get(), -1);
  X509_sign(certificate.get(), key.get(), nullptr);

  const CHandle<X509_STORE, X509_STORE_free> store(X509_STORE_new());
  X509_STORE_add_cert(store.get(), certificate.get());
  const CHandle<X509_STORE_CTX, X509_STORE_CTX_free> chain(X509_STORE_CTX_new());
  X509_STORE_CTX_init(chain.get(), store.get(), certificate.get(), nullptr);
  X509_VERIFY_PARAM_set1_host(X509_STORE_CTX_get0_param(chain.get()), host.c_str(), host.size());
  return verify_peer_chain(chain.get(), TlsRole::kServer);
}

TEST(CertificatePolicy, AWildcardStandsForExactlyOneLabelEvenBeforeTheLastOne) {
  EXPECT_EQ(verify_host("*.kafka-headless", "kafka-0.Kafka-Headless"), X509_V_OK);
  EXPECT_EQ(verify_host("*.kafka.svc", "kafka-0.kafka.svc"), X509_V_OK);
  for (const char* const host : {"kafka-headless", "a.b.kafka-headless", "a.other"})
    EXPECT_EQ(verify_host("*.kafka-headless", host), X509_V_ERR_HOSTNAME_MISMATCH) << host;
}

}  // namespace braid::broker::certificate_policy_test
