spring:
  data:
    redis:
      lettuce:
        read-from: replica-preferred
