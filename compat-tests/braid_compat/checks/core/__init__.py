"""What ordinary producers, consumers, classic groups and topic administration need. Each module defines instances of scenario.Feature."""
