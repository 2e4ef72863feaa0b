"""The optional features. Each module defines instances of scenario.Feature."""
