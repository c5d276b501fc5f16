(** Filters, projections and stages moved towards where elements come from; duplicates removed by keys. *)
From Coq Require Import List Permutation Arith Lia Bool.
From Suki Require Import History Algebra Placement Deterministic.
Import ListNotations.
Set Implicit Arguments.

Lemma filter_map_swap {A B} (f : A -> B) (p : B -> bool) x : filter p (map f x) = map f (filter (fun a => p (f a)) x).
Proof. induction x as [|a x IH]; simpl; auto. destruct (p (f a)); simpl; congruence. Qed.

(** Two filters, in either order. *)
Theorem swap_filters {A} (p q : A -> bool) x : filter p (filter q x) = filter q (filter p x).
Proof. apply filter_filter. Qed.

(** A filter before a map that keeps what it looks at. *)
(** rule: filter-before-map *)
(** statement: filter(p, map(f, x)) => map(f, filter(p . f, x)) *)
(** condition: none *)
(** needs: none *)
Theorem filter_before_map {A B} (f : A -> B) (p : B -> bool) x : filter p (map f x) =
  map f (filter (fun a => p (f a)) x).
Proof. apply filter_map_swap. Qed.

(** rule: stateless-before-union *)
(** statement: stateless(p, union(x, y)) = union(stateless(p, x), stateless(p, y)) *)
(** condition: none *)
(** needs: none *)
Theorem stateless_before_union {A B} (p : stages A B) x y : stateless p (union [x; y]) =
  union [stateless p x; stateless p y].
Proof. unfold union. simpl. rewrite !app_nil_r, !stateless_each. apply flat_map_app. Qed.

(** A filter on one side's fields goes to that side of a join. *)
Theorem filter_before_join_left {V W} (p : keyed V -> bool) (x : list (keyed V)) (y : list (keyed W)) :
  filter (fun c => p (fst c, fst (snd c))) (join x y) = join (filter p x) y.
Proof.
  unfold join. induction x as [|a x IH]; simpl; auto. rewrite filter_app, IH, filter_map_swap. simpl.
  destruct a as [k v]. simpl. destruct (p (k, v)); simpl.
  - f_equal. f_equal. induction (of_key fst k y); simpl; congruence.
  - replace (filter (fun _ => false) (of_key fst k y)) with (@nil (keyed W)); auto. induction (of_key fst k y); auto.
Qed.

Theorem filter_before_join_right {V W} (p : keyed W -> bool) (x : list (keyed V)) (y : list (keyed W)) :
  filter (fun c => p (fst c, snd (snd c))) (join x y) = join x (filter p y).
Proof.
  unfold join. induction x as [|a x IH]; simpl; auto. rewrite filter_app, IH, filter_map_swap. simpl. f_equal. f_equal.
  unfold of_key. rewrite (filter_filter _ p). apply filter_ext_in. intros [k w] I. simpl.
  apply filter_In in I as (_ & I).
  simpl in I. apply Nat.eqb_eq in I. now rewrite I.
Qed.

(** rule: filter-before-join *)
(** statement: filter(p, join(x, y)) => join(filter(q, x), y), and the same for y *)
(** condition: p reads only the key and one side's value, as q does *)
(** needs: none *)
Theorem filter_before_join {V W} (p : keyed (V * W) -> bool) (x : list (keyed V)) (y : list (keyed W)) :
  (forall q, (forall c, p c = q (fst c, fst (snd c))) -> filter p (join x y) = join (filter q x) y) /\
  (forall q, (forall c, p c = q (fst c, snd (snd c))) -> filter p (join x y) = join x (filter q y)).
Proof.
  split; intros q E; rewrite (filter_ext _ _ E); [apply filter_before_join_left | apply filter_before_join_right].
Qed.

(** ** The order of joins *)

Lemma flat_map_map {A B C} (f : A -> B) (g : B -> list C) x : flat_map g (map f x) = flat_map (fun a => g (f a)) x.
Proof. induction x; simpl; congruence. Qed.

Lemma flat_map_pointwise {A B} (f g : A -> list B) x :
  (forall a, Permutation (f a) (g a)) -> Permutation (flat_map f x) (flat_map g x).
Proof. intros H. induction x; simpl; auto using Permutation_app. Qed.

Lemma swap_loops {A B C} (f : A -> B -> list C) x y :
  Permutation (flat_map (fun a => flat_map (f a) y) x) (flat_map (fun b => flat_map (fun a => f a b) x) y).
Proof.
  induction x as [|a x IH]; simpl; [induction y; auto|]. rewrite IH. clear IH.
  induction y as [|b y IH]; simpl; auto. rewrite <- IH, <- !app_assoc. apply Permutation_app_head, Permutation_app_swap_app.
Qed.

Lemma map_filter_loop {A B} (f : A -> B) p x : map f (filter p x) = flat_map (fun a => if p a then [f a] else []) x.
Proof. induction x as [|a x IH]; simpl; auto. destruct (p a); simpl; congruence. Qed.

Lemma swap_filtered {A B C} (f : A -> B -> C) (p : A -> B -> bool) x y :
  Permutation (flat_map (fun a => map (f a) (filter (p a) y)) x)
    (flat_map (fun b => flat_map (fun a => if p a b then [f a b] else []) x) y).
Proof.
  eapply Permutation_trans; [|exact (swap_loops (fun a b => if p a b then [f a b] else []) x y)].
  apply flat_map_pointwise. intros a. now rewrite map_filter_loop.
Qed.

Lemma swap_maps {A B C} (f : A -> B -> C) x y :
  Permutation (flat_map (fun a => map (f a) y) x) (flat_map (fun b => map (fun a => f a b) x) y).
Proof.
  induction x as [|a x IH]; simpl; [induction y; auto|]. rewrite IH. clear IH.
  induction y as [|b y IH]; simpl; auto. apply perm_skip. rewrite <- IH. apply Permutation_app_swap_app.
Qed.

(** rule: reorder-joins *)
(** statement: join(join(x, y), z) => map(regroup, join(join(x, z), y)), and the same with the sides of a join swapped *)
(** condition: none *)
(** needs: none *)
Theorem reorder_joins {U V W} (x : list (keyed U)) (y : list (keyed V)) (z : list (keyed W)) :
  Permutation (join (join x y) z)
    (map (fun c => (fst c, ((fst (fst (snd c)), snd (snd c)), snd (fst (snd c))))) (join (join x z) y)) /\
  Permutation (join x y) (map (fun c => (fst c, (snd (snd c), fst (snd c)))) (join y x)).
Proof.
  unfold join, keyed in *. split.
  - rewrite map_flat_map, !flat_map_flat_map. apply flat_map_pointwise. intros a. rewrite !flat_map_map. simpl.
    eapply Permutation_trans; [exact (swap_maps (fun (b : Code * V) (c : Code * W) => (fst a, (snd a, snd b, snd c))) _ _)|].
    apply flat_map_pointwise. intros c. now rewrite map_map.
  - rewrite map_flat_map. unfold of_key. eapply Permutation_trans.
    { exact (swap_filtered (fun (a : Code * U) (b : Code * V) => (fst a, (snd a, snd b))) (fun a b => fst b =? fst a) x y). }
    apply flat_map_pointwise. intros [k v]. rewrite map_map, map_filter_loop.
    apply flat_map_pointwise. intros [l u]. simpl. rewrite (Nat.eqb_sym l k). destruct (Nat.eqb_spec k l); now subst.
Qed.

(** ** Keys across channels *)

(** [y] interleaves the partitions of [x], which are chosen by a function of the state's key. Each key keeps its order. *)
Theorem order_by_state_key {A} (key : A -> Code) (part : Code -> Code) x y :
  (forall p, of_key (fun a => part (key a)) p y = of_key (fun a => part (key a)) p x) ->
  forall v, of_key key v y = of_key key v x.
Proof.
  intros H v.
  assert (E : forall z, of_key key v z = of_key key v (of_key (fun a => part (key a)) (part v) z)).
  { intros z. unfold of_key. rewrite filter_filter. induction z as [|a z IH]; simpl; auto.
    destruct (Nat.eqb_spec (key a) v) as [K|]; simpl; auto. rewrite K, Nat.eqb_refl. now f_equal. }
  now rewrite (E y), H, <- E.
Qed.

(** ** Projections *)

(** Only what the receiver reads is sent: a field that nobody reads may be dropped before a join, or before any
    channel. *)
Definition project {V V'} (f : V -> V') (e : keyed V) : keyed V' := (fst e, f (snd e)).

(** rule: project-before-join *)
(** statement: map(f, join(x, y)) => join(map(g, x), map(h, y)) *)
(** condition: f preserves the key, and keeps the same fields of each side's value as g and h *)
(** needs: none *)
Theorem project_before_join {V V' W W'} (g : V -> V') (h : W -> W') (x : list (keyed V)) (y : list (keyed W)) :
  map (fun c => (fst c, (g (fst (snd c)), h (snd (snd c))))) (join x y) = join (map (project g) x) (map (project h) y).
Proof.
  unfold join. induction x as [|a x IH]; simpl; auto. rewrite map_app, IH. f_equal. rewrite map_map.
  unfold of_key. rewrite filter_map_swap, map_map. reflexivity.
Qed.

Theorem project_before_send {A B C} (f : A -> B) (g : B -> C) x y : (exists o, same (A := A) o y x) ->
  Permutation (map g (map f y)) (map (fun a => g (f a)) x).
Proof. intros (o & E). rewrite map_map. apply Permutation_map. now apply same_bag with o. Qed.

(** Projected onto fewer fields than are read, elements differ. *)
Theorem counter_project : map (fun e : nat * nat => snd e) [(1, 2)] <> map (fun e : nat * nat => 0) [(1, 2)].
Proof. discriminate. Qed.

(** ** Duplicates *)

(** What has a key of its own has no duplicates to remove. *)
(** rule: unique-elimination *)
(** statement: unique(x) => x *)
(** condition: a key of the elements has no duplicates *)
(** needs: none *)
Theorem unique_elimination {A} (eq_dec : forall a b : A, {a = b} + {a <> b}) (key : A -> Code) x :
  NoDup (map key x) -> unique eq_dec x = x.
Proof. intros N. apply nodup_fixed_point. now apply NoDup_map_inv in N. Qed.

Theorem unique_twice {A} (eq_dec : forall a b : A, {a = b} + {a <> b}) x : unique eq_dec (unique eq_dec x) =
  unique eq_dec x.
Proof. apply nodup_fixed_point, NoDup_nodup. Qed.

(** A quorum does not mind repetitions of a vote, so none need be removed before it: see [Keyed.quorum_in]. *)

(** A key that repeats is no key: without it, an element is lost or kept wrongly. *)
Theorem counter_unique_elimination : unique Nat.eq_dec [1; 1] <> [1; 1].
Proof. discriminate. Qed.

(** Sharing: an operator that is a function of its input may be executed once for two readers, or twice. *)
Theorem share {A B} (F : list A -> list B) x y : x = y -> F x = F y.
Proof. congruence. Qed.

(** ** A stage across a hop, and the stage's own duplicates: see [Algebra.push_down]. *)
