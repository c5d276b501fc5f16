(** Order by key behind a partitioned scan. If the key of an [ordered_by] determines the partitioning key of the scan, all results
    with one key come from one partition, so the partitions can send them directly. *)
From Coq Require Import List Arith Lia.
From Suki Require Import History Conditions Shares.
Import ListNotations.
Set Implicit Arguments.

(** FIFO channels preserve the order of a key that is at one partition. *)
Lemma spread_interleaving {A} n (k : A -> Code) s x y :
  spread n (PerKey k) s x -> interleaving n s y -> same (PerKey k) y x.
Proof. intros H I v. destruct (H v) as (p & L & <- & O). now apply interleaving_key with (n := n). Qed.

(** If each channel delivers a prefix, the receiver has a prefix of each key. *)
Lemma spread_prefixes {A} n (k : A -> Code) s x (kept : nat -> nat) y :
  spread n (PerKey k) s x -> interleaving n (fun p => firstn (kept p) (s p)) y ->
  forall v, exists lost, of_key k v x = of_key k v y ++ lost.
Proof.
  intros H I v. destruct (H v) as (p & L & <- & O). exists (of_key k v (skipn (kept p) (s p))).
  rewrite (interleaving_key k v I L), <- of_key_app, firstn_skipn; auto.
  intros q M D. specialize (O q M D). rewrite <- (firstn_skipn (kept q) (s q)), of_key_app in O. now apply app_eq_nil in O.
Qed.

Section KeyOrder.
  (** [entry] is the partitioning key of the scan, and [stages] are the stateless operators between it and the [ordered_by]. *)
  Context {A B C S : Type} (entry : A -> Code) (step : S -> A -> S * list B) (stages : B -> list C).

  (** The sequence that reaches the [ordered_by], for the initial state [m] and the input [x]. *)
  Definition results (m : Code -> S) (x : list A) : list C := flat_map stages (flat_map snd (scan entry step m x)).

  (** A result, with an input that yields it in some state. *)
  Record derivation := Derivation {
    cause : A;
    effect : C;
    derivable : exists s, In effect (flat_map stages (snd (step s cause))) }.

  Lemma scan_in a out x : forall m, In (a, out) (scan entry step m x) -> exists s, out = snd (step s a).
  Proof.
    induction x as [|b x IH]; simpl; intros m I; [easy|]. destruct (step (m (entry b)) b) as [s o] eqn:T.
    destruct I as [[= -> ->]|I]; eauto. exists (m (entry a)). now rewrite T.
  Qed.

  (** The results with the order key [u] depend only on the inputs with the partitioning key [f u]. *)
  Lemma results_of_key (k : C -> Code) f u m x : key_determined (fun d => k (effect d)) (fun d => entry (cause d)) f ->
    of_key k u (results m x) = of_key k u (results m (of_key entry (f u) x)).
  Proof.
    intros K. unfold results, of_key at 3. rewrite (scan_entries entry step (fun v => v =? f u) x m m) by auto.
    generalize (fun a out => @scan_in a out x m). induction (scan entry step m x) as [|[a out] l IH]; simpl; intros H; auto.
    rewrite flat_map_app, of_key_app, IH by auto. destruct (Nat.eqb_spec (entry a) (f u)) as [E|E]; simpl.
    - now rewrite flat_map_app, of_key_app.
    - rewrite (of_key_nil k (v := u) (flat_map stages out)); auto. intros c I <-.
      destruct (H a out) as (s & ->); auto. exact (E (K (Derivation a c (ex_intro _ s I)))).
  Qed.

  (** Each partition scans its share of the input. Then each order key is at one partition, every interleaving of the partitions'
      results has the source's subsequence for each key, and a crash that cuts channel [p] after [kept p] results leaves a prefix of it. *)
  (** rule: order-by-key *)
  (** kind: refines *)
  (** statement: at(helpers, any, ordered_by(k, scan(x))) => ordered_by(k) at the helpers of at(helpers, any, scan(x)) *)
  (** condition: k of a result determines the key by which the scan is partitioned; the results stay at their partition *)
  (** needs: key-determined *)
  Theorem order_by_key hash n (k : C -> Code) f m s x :
    key_determined (fun d => k (effect d)) (fun d => entry (cause d)) f -> held hash n (Hash entry) (PerKey entry) s x ->
    held hash n Any (PerKey k) (fun p => results m (s p)) (results m x) /\
    (forall y, interleaving n (fun p => results m (s p)) y -> same (PerKey k) y (results m x)) /\
    (forall (kept : nat -> nat) y, interleaving n (fun p => firstn (kept p) (results m (s p))) y ->
       forall v, exists lost, of_key k v (results m x) = of_key k v y ++ lost).
  Proof.
    intros K (H & _). assert (R : spread n (PerKey k) (fun p => results m (s p)) (results m x)).
    { intros u. destruct (H (f u)) as (p & L & E & O). exists p. split; auto. split.
      - now rewrite (results_of_key k u m (s p) K), E, <- (results_of_key k u m x K).
      - intros q M D. now rewrite (results_of_key k u m (s q) K), O. }
    split; [exact R|]. split.
    - intros y. now apply spread_interleaving.
    - intros kept y. now apply spread_prefixes.
  Qed.
End KeyOrder.

(** Messages (channel, author) are partitioned by channel, but ordered by author. Two messages of one author overtake each other. *)
Theorem counter_order_by_key :
  let forward := results fst (fun (_ : unit) (a : nat * nat) => (tt, [a])) (fun b => [b]) (fun _ => tt) in
  let x := [(0, 7); (1, 7)] in
  exists y, interleaving 2 (fun p => forward (of_key fst p x)) y /\ ~ same (PerKey snd) y (forward x).
Proof.
  exists [(1, 7); (0, 7)]. split.
  - apply interleaving_cons with (p := 1) (t := fun p => if p =? 0 then [(0, 7)] else []); auto.
    { intros [|[|q]] L D; auto; lia. }
    apply interleaving_cons with (p := 0) (t := fun _ => []); auto.
    { intros [|q] L D; auto; lia. }
    now constructor.
  - intros H. discriminate (H 7).
Qed.
