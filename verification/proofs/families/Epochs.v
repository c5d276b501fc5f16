(** Epochs: each stream is one complete collection, of which each partition has a share. *)
From Coq Require Import List Permutation Arith Bool Sorted.
From Suki Require Import Combiners.
Import ListNotations.

(** The elements of [x] whose key [mine] accepts. A partition accepts the keys that hash to its number. *)
Definition share {A} (mine : nat -> bool) (key : A -> nat) (x : list A) := filter (fun a => mine (key a)) x.

Lemma filter_constant {A} (f : A -> bool) c x : (forall a, In a x -> f a = c) -> filter f x = if c then x else [].
Proof.
  induction x as [|a x IH]; simpl; intros H; [now destruct c|].
  rewrite (H a), IH by auto. now destruct c.
Qed.

Lemma share_flat_map {A B} mine (k : A -> nat) (k' : B -> nat) (f g : A -> list B) x :
  (forall a b, In b (f a) -> k' b = k a) -> (forall a, mine (k a) = true -> g a = f a) ->
  flat_map g (share mine k x) = share mine k' (flat_map f x).
Proof.
  intros K G. unfold share. induction x as [|a x IH]; simpl; auto.
  rewrite filter_app, <- IH, (filter_constant _ (mine (k a)) (f a)) by (intros b I; now rewrite (K a b)).
  destruct (mine (k a)) eqn:E; simpl; auto. now rewrite G.
Qed.

(** The elements with the key [v]. *)
Definition group {A} (key : A -> nat) v (x : list A) := filter (fun a => key a =? v) x.

Lemma group_share {A} mine (key : A -> nat) v x : mine v = true -> group key v (share mine key x) = group key v x.
Proof.
  intros M. unfold group, share. induction x as [|a x IH]; simpl; auto.
  destruct (mine (key a)) eqn:E; simpl; rewrite IH; auto.
  destruct (Nat.eqb_spec (key a) v); auto. congruence.
Qed.

(** Each element of [x] meets the elements of [y] with its key. A [join] pairs them, and an [anti_join] keeps the element if there
    are none. For [unique] and keyed aggregates, [x] lists each element or key of [y] once. *)
Definition by_key {A B C} (k : A -> nat) (l : B -> nat) (f : A -> list B -> list C) x y :=
  flat_map (fun a => f a (group l (k a) y)) x.

Lemma share_sorted {A} (le : A -> A -> Prop) mine key x : StronglySorted le x -> StronglySorted le (share mine key x).
Proof.
  unfold share. induction 1 as [|a x S IH F]; simpl; [constructor|]. destruct (mine (key a)); auto.
  constructor; auto. rewrite Forall_forall in *. intros b I. apply filter_In in I. now apply F.
Qed.

Lemma share_permutation {A} mine (key : A -> nat) x y : Permutation x y -> Permutation (share mine key x) (share mine key y).
Proof.
  unfold share. induction 1 as [|a|a b|]; simpl; auto.
  - destruct (mine (key a)); auto.
  - destruct (mine (key a)), (mine (key b)); auto using perm_swap.
  - etransitivity; eauto.
Qed.

(** If elements that tie are equal, a collection has only one sorted form. *)
Lemma sorted_unique {A} (le : A -> A -> Prop) : (forall a b, le a b -> le b a -> a = b) ->
  forall x, StronglySorted le x -> forall y, StronglySorted le y -> Permutation x y -> x = y.
Proof.
  intros T. induction 1 as [|a x S IH F]; intros y Y P; [symmetry; now apply Permutation_nil|].
  destruct Y as [|b y Y G]; [now apply Permutation_nil, Permutation_sym|]. rewrite Forall_forall in F, G.
  assert (a = b) as ->.
  { destruct (Permutation_in a P (in_eq a x)); auto.
    destruct (Permutation_in b (Permutation_sym P) (in_eq b y)); auto. }
  f_equal. apply IH; auto. now apply Permutation_cons_inv in P.
Qed.

(** The conjuncts are: stateless operators on any shares; stateless operators that keep a key; [union]; the list of distinct
    elements; operators by key; [defer_tick] and [next_round], whose input has the same partitioning at each time; [persist] and
    [all_ticks], which concatenate times; the vote for another round; [sort]. A [group] keeps its order, so operators by key may
    observe it. A keyed [scan] is one on the concatenated times, and [delta] is an [anti_join] with the previous time. *)
(** rule: split-epoch *)
(** statement: op(x, ..) in an epoch => the union of op over the partitions of x, .. *)
(** condition: op is stateless, union, sort or cross_singleton with number(), carries elements to later times, or enters or leaves a loop; or it is join, anti_join, unique, delta or keyed, and its inputs are partitioned by its key *)
(** needs: none *)
Theorem split_epoch {A B C} (mine : nat -> bool) (k : A -> nat) (l : B -> nat) (m : C -> nat) :
  (forall (f : A -> list C) xs, concat (map (flat_map f) xs) = flat_map f (concat xs)) /\
  (forall f x, (forall a c, In c (f a) -> m c = k a) -> flat_map f (share mine k x) = share mine m (flat_map f x)) /\
  (forall x y, share mine k x ++ share mine k y = share mine k (x ++ y)) /\
  (forall dec x, Permutation (nodup dec (share mine k x)) (share mine k (nodup dec x))) /\
  (forall f x y, (forall a bs c, In c (f a bs) -> m c = k a) ->
    by_key k l f (share mine k x) (share mine l y) = share mine m (by_key k l f x y)) /\
  (forall epochs, [] :: map (share mine k) epochs = map (share mine k) ([] :: epochs)) /\
  (forall times, concat (map (share mine k) times) = share mine k (concat times)) /\
  (forall shares : list (list A), concat shares = [] <-> Forall (fun x => x = []) shares) /\
  (forall (le : A -> A -> Prop) sort x, (forall a b, le a b -> le b a -> a = b) ->
    (forall y, StronglySorted le (sort y)) -> (forall y, Permutation y (sort y)) ->
    sort (share mine k x) = share mine k (sort x)).
Proof.
  split; [|split; [|split; [|split; [|split; [|split; [|split; [|split]]]]]]].
  - intros f xs. induction xs as [|x xs IH]; simpl; auto. now rewrite flat_map_app, IH.
  - intros f x K. now apply share_flat_map.
  - intros x y. unfold share. now rewrite filter_app.
  - intros dec x. unfold share. apply NoDup_Permutation; [apply NoDup_nodup | apply NoDup_filter, NoDup_nodup|].
    intros a. rewrite nodup_In, !filter_In, nodup_In. tauto.
  - intros f x y K. unfold by_key. apply share_flat_map; [intros a c; apply K|].
    intros a M. now rewrite group_share.
  - reflexivity.
  - intros times. apply concat_filter_map.
  - intros shares. apply concat_nil_Forall.
  - intros le sort x T S P. apply (sorted_unique le T); auto using share_sorted.
    transitivity (share mine k x); [apply Permutation_sym, P | apply share_permutation, P].
Qed.

(** A parser or a watermark: a state machine that emits rows or verdicts. *)
Fixpoint emitted {S A B} (next : S -> A -> S) (emit : S -> A -> list B) s (x : list A) : list B :=
  match x with [] => [] | a :: x => emit s a ++ emitted next emit (next s a) x end.

Lemma emitted_app {S A B} (next : S -> A -> S) (emit : S -> A -> list B) x y s :
  emitted next emit s (x ++ y) = emitted next emit s x ++ emitted next emit (fold_left next x s) y.
Proof. revert s. induction x as [|a x IH]; intros s; simpl; auto. now rewrite IH, app_assoc. Qed.

(** Takes the next result of each partition that [order] names. *)
Fixpoint collected {B} (order : list nat) (queues : nat -> list B) : list B :=
  match order with
  | [] => []
  | p :: order => firstn 1 (queues p) ++ collected order (fun q => if p =? q then tl (queues q) else queues q)
  end.

(** The conjuncts are: parsing each block from the initial state; judging the times block by block; collecting late blocks or
    formatted rows. *)
(** rule: split-file *)
(** statement: a file => the concatenation of its blocks, whichever partitions parse or format them *)
(** condition: a block ends with a row; one watermark gets the times of all blocks in order; ordered rows are collected in the order in which they were dealt *)
(** needs: none *)
Theorem split_file {S A B} (next : S -> A -> S) (emit : S -> A -> list B) :
  (forall s blocks, Forall (fun b => fold_left next b s = s) blocks ->
    flat_map (emitted next emit s) blocks = emitted next emit s (concat blocks)) /\
  (forall blocks s, emitted (fun s b => fold_left next b s) (emitted next emit) s blocks = emitted next emit s (concat blocks)) /\
  (forall (part : A -> nat) (f : A -> B) x queues, (forall p, queues p = map f (group part p x)) ->
    collected (map part x) queues = map f x).
Proof.
  split; [|split].
  - induction 1 as [|b bs E _ IH]; simpl; auto. now rewrite emitted_app, E, IH.
  - induction blocks as [|b bs IH]; intros s; simpl; auto. now rewrite emitted_app, IH.
  - intros part f. unfold group. induction x as [|a x IH]; intros queues Q; simpl; auto.
    rewrite (Q (part a)). simpl. rewrite Nat.eqb_refl. simpl. f_equal. apply IH.
    intros p. rewrite Q. simpl. now destruct (part a =? p).
Qed.

(** The time 1 is late after the time 5, but not for a watermark that sees only its own block. *)
Theorem counter_split_file : let late := emitted Nat.max (fun mark time => [time <? mark]) 0 in
  flat_map late [[5]; [1]] <> late [5; 1].
Proof. discriminate. Qed.

(** The rule [combine-before-send] in an epoch, where the share of an instance may be empty. *)
Theorem combine_in_epoch {S A} (init : S) (step : S -> A -> S) merge (shares : list (list A)) :
  mergeable init step merge ->
  fold_left merge (map (fun b => fold_left step b init) shares) init = fold_left step (concat shares) init.
Proof.
  intros (H & N).
  assert (G : forall x, fold_left merge (map (fun b => fold_left step b init) shares) (fold_left step x init) =
    fold_left step (x ++ concat shares) init).
  { induction shares as [|b bs IH]; intros x; simpl; [now rewrite app_nil_r|].
    rewrite (merge_fold step merge H), N, <- fold_left_app, IH. now rewrite app_assoc. }
  exact (G []).
Qed.

(** An [anti_join] at a partition that has the element, but not its key. *)
Theorem counter_split_epoch : let anti := fun (a : nat) (keys : list nat) => match keys with [] => [a] | _ => [] end in
  by_key (fun a => a) (fun a => a) anti [1] [] <> by_key (fun a => a) (fun a => a) anti [1] [1].
Proof. discriminate. Qed.
