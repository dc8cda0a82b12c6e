package com.example.shop;

import java.util.Optional;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

@RestController
class ProductController {
  private final Products products;

  ProductController(Products products) {
    this.products = products;
  }

  @GetMapping("/{name}")
  ResponseEntity<Integer> price(@PathVariable String name) {
    return ResponseEntity.of(Optional.ofNullable(products.price(name)));
  }

  @PutMapping("/{name}")
  void setPrice(@PathVariable String name, @RequestParam int price) {
    products.setPrice(name, price);
  }

  @PostMapping("/{name}/views")
  Long countView(@PathVariable String name) {
    return products.countView(name);
  }
}
