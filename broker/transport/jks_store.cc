#include <utility>

#include "broker/transport/store_formats.h"
#include "protocol/base/bytes.h"
#include "protocol/wire/reader.h"

namespace braid::broker {
namespace {

/// The file is a magic number, a version, a count, that many entries and a digest. An entry is a tag, an alias, a
/// timestamp, and then a certificate, or an encrypted key with a counted list of certificates.
class JksReader {
 public:
  explicit JksReader(std::string_view content) : content_(content), in_(protocol::as_bytes(content)) {}

  ParsedStore read(const std::string& password) {
    constexpr std::size_t kDigestBytes = 20;
    in_.skip(sizeof(std::uint32_t));
    version_ = in_.u32();
    if (in_.ok() && version_ != 1 && version_ != 2) return Failure{"is a JKS file of an unknown version"};
    for (std::uint32_t left = in_.u32(); left > 0 && in_.ok(); --left) {
      TRY_DO(read_entry());
    }
    const std::string_view covered = content_.substr(0, content_.size() - in_.remaining());
    const std::string_view digest = text(kDigestBytes);
    if (!in_.ok()) return Failure{"is a truncated or damaged JKS file"};
    if (!password.empty() && digest != jks_digest(covered, password)) return std::nullopt;
    return std::move(store_);
  }

 private:
  static constexpr std::uint32_t kPrivateKeyTag = 1;
  static constexpr std::uint32_t kTrustedTag = 2;
  static constexpr std::uint32_t kSecretKeyTag = 3;

  std::string_view text(std::size_t size) { return protocol::as_text(in_.bytes(size)); }

  Outcome<> read_entry() {
    const std::uint32_t tag = in_.u32();
    const std::string_view alias = text(in_.u16());
    in_.skip(sizeof(std::int64_t));
    if (tag == kTrustedTag) {
      read_certificate(store_.trusted);
    } else if (tag == kPrivateKeyTag) {
      KeyEntry key{.alias = std::string(alias), .der = std::string(text(in_.u32())), .encrypted = true};
      for (std::uint32_t left = in_.u32(); left > 0 && in_.ok(); --left) read_certificate(key.chain);
      store_.keys.push_back(std::move(key));
    } else if (tag == kSecretKeyTag) {
      return Failure{
          "contains a secret key as a serialized Java object, which is not supported; convert the store with: keytool "
          "-importkeystore -srcstoretype JCEKS -deststoretype PKCS12"};
    } else {
      in_.fail();
    }
    return {};
  }

  void read_certificate(std::vector<Certificate>& into) {
    if (version_ == 2) in_.skip(in_.u16());  // the type, "X.509"
    Certificate certificate = parse_certificate(text(in_.u32()));
    if (!certificate) return in_.fail();
    into.push_back(std::move(certificate));
  }

  const std::string_view content_;
  protocol::Reader in_;
  std::uint32_t version_ = 0;
  StoreEntries store_;
};

}  // namespace

ParsedStore parse_jks_store(std::string_view content, const std::string& password) {
  return JksReader(content).read(password);
}

}  // namespace braid::broker
