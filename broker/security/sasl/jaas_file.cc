#include "broker/security/sasl/jaas_file.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <iterator>
#include <string>

#include "broker/config/config_file.h"
#include "broker/config/excerpt.h"
#include "broker/config/file_url.h"
#include "broker/config/value.h"

namespace braid::broker {

SystemProperties jvm_system_properties() {
  const char* const options = std::getenv("KAFKA_OPTS");
  return parse_system_properties(options == nullptr ? "" : options);
}

Outcome<std::vector<JaasSection>> load_jaas_file(std::string_view location) {
  if (location.starts_with('=')) location.remove_prefix(1);  // tells Java to read no other JAAS file
  TRY(const std::string expanded, expand_system_properties(location, jvm_system_properties()));
  const TextFile file = load_text_file(path_of_location(expanded));
  if (!file.problem.empty()) return Failure{file.problem};
  return parse_jaas_file(file.text);
}

Outcome<const JaasSection*> find_jaas_section(const std::vector<JaasSection>& sections, std::string_view listener) {
  std::string own = listener.empty() ? "KafkaClient" : ".KafkaServer";
  std::ranges::transform(listener, std::inserter(own, own.begin()),
                         [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  // Java compares names exactly, and takes a byte order mark for part of the first one. Such a section is used only if
  // Kafka would use no other.
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  const JaasSection* misspelled = nullptr;
  for (const std::string& name : {own, std::string("KafkaServer")}) {
    const JaasSection* similar = nullptr;
    for (const JaasSection& section : sections) {
      const std::size_t mark_bytes = section.name.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
      if (section.entries.empty() || !equal_ignoring_case(section.name.substr(mark_bytes), name)) continue;
      if (section.name == name && misspelled == nullptr) return &section;
      if (section.name == name)
        return Failure{"Kafka would ignore the section " + excerpt(misspelled->name) + "; name it exactly " +
                       excerpt(own) + ", without a byte order mark, or remove it"};
      if (similar == nullptr) similar = &section;
    }
    if (misspelled == nullptr) misspelled = similar;
  }
  return misspelled;
}

}  // namespace braid::broker
