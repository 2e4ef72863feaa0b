"""What the proxy does to prove the suite: single faults that break real applications, and harmless deviations that break none."""
