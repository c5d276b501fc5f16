(** Combiners: ticks that send one partial result for each batch, and run at every partition. *)
From Coq Require Import List Permutation Arith Lia.
From Suki Require Import History Tick.
Import ListNotations.
Set Implicit Arguments.

(** An aggregate is a fold. It is mergeable if a step may be done before or after a merge, and merging the initial value
    changes no result. *)
Definition mergeable {S A} (init : S) (step : S -> A -> S) (merge : S -> S -> S) : Prop :=
  (forall s t a, merge s (step t a) = step (merge s t) a) /\
  (forall x, merge (fold_left step x init) init = fold_left step x init).

Lemma merge_fold {S A} (step : S -> A -> S) (merge : S -> S -> S) :
  (forall s t a, merge s (step t a) = step (merge s t) a) ->
  forall b s t, merge s (fold_left step b t) = fold_left step b (merge s t).
Proof. intros H. induction b as [|a b IH]; intros s t; simpl; auto. now rewrite IH, H. Qed.

(** [batches] are those whose partial results have arrived, in the order of arrival: all of them, some before a crash, or
    those of one tick. The receiver has the value of the source after the elements of these batches in the same order. So
    no commutativity is needed, each sender's order is kept, and a tick with a partial result is a tick with elements. *)
(** rule: combine-before-send *)
(** kind: refines *)
(** statement: aggregate(x) => merge(all_ticks(aggregate(batch(x)))) *)
(** condition: x is unordered or a watermark; the aggregate is count, max, min, an associative reduce, or a fold whose results can be merged *)
(** needs: none *)
Theorem combine_before_send {S A} (init : S) (step : S -> A -> S) merge (batches : list (list A)) :
  mergeable init step merge -> Forall (fun b => b <> []) batches ->
  fold_left merge (map (fun b => fold_left step b init) batches) init = fold_left step (concat batches) init /\
  (batches <> [] -> concat batches <> []).
Proof.
  intros (H & N) F. split.
  - assert (G : forall x, fold_left merge (map (fun b => fold_left step b init) batches) (fold_left step x init) =
      fold_left step (x ++ concat batches) init).
    { clear F. induction batches as [|b bs IH]; intros x; simpl; [now rewrite app_nil_r|].
      rewrite (merge_fold step merge H), N, <- fold_left_app, IH. now rewrite app_assoc. }
    exact (G []).
  - destruct F as [|b bs B F]; [easy|]. intros _ E. simpl in E. apply app_eq_nil in E. now destruct E.
Qed.

(** [max], [min] and [reduce] start with the first element. *)
Definition lifted {A} (f : A -> A -> A) (s t : option A) : option A :=
  match s, t with
  | Some a, Some b => Some (f a b)
  | None, t => t
  | s, None => s
  end.

Theorem reduce_mergeable {A} (f : A -> A -> A) : (forall a b c, f a (f b c) = f (f a b) c) ->
  mergeable None (fun s a => lifted f s (Some a)) (lifted f).
Proof.
  intros H. split.
  - intros [s|] [t|] a; simpl; auto. now rewrite H.
  - intros x. now destruct (fold_left _ x None).
Qed.

Lemma lifted_fold {A} (f : A -> A -> A) : (forall a b c, f a (f b c) = f (f a b) c) -> forall x a s,
  fold_left (fun s a => lifted f s (Some a)) (a :: x) s = lifted f s (Some (fold_left f x a)).
Proof.
  intros H. induction x as [|b x IH]; intros a s; [reflexivity|]. change (fold_left f (b :: x) a) with (fold_left f x (f a b)).
  rewrite <- IH. destruct s; simpl; [now rewrite H|reflexivity].
Qed.

(** The partial result of a batch [a :: x] may take its place in a union, whatever the other operands are. *)
Theorem combine_operand {A} (f : A -> A -> A) (before after x : list A) (a : A) :
  (forall a b c, f a (f b c) = f (f a b) c) ->
  let reduce := fun y => fold_left (fun s a => lifted f s (Some a)) y None in
  reduce (before ++ [fold_left f x a] ++ after) = reduce (before ++ (a :: x) ++ after).
Proof. intros H reduce. unfold reduce. rewrite !fold_left_app. now rewrite (lifted_fold f H x a). Qed.

(** A count would count the partial result as one element. *)
Theorem counter_combine_operand : length ([length [0; 0]] ++ [0]) <> length ([0; 0] ++ [0]).
Proof. discriminate. Qed.

(** [count], and a field that is combined with a function [g] of each element. It starts at a unit, or at a value that
    merging again does not change, as with [max]. An element that a condition skips contributes the unit. *)
Theorem field_mergeable {S A} (f : S -> S -> S) (g : A -> S) init :
  (forall a b c, f a (f b c) = f (f a b) c) -> (forall a b, f a b = f b a) -> f init init = init ->
  mergeable init (fun s a => f s (g a)) f.
Proof.
  intros Assoc Comm Idem. split; [intros; apply Assoc|]. intros x. induction x as [|a x IH] using rev_ind; [exact Idem|].
  rewrite fold_left_app. simpl. rewrite <- Assoc, (Comm (g a)), Assoc. now rewrite IH.
Qed.

(** Several fields, or several aggregates in one message. *)
Theorem pair_mergeable {S T A} (i : S) (j : T) (f : S -> A -> S) (g : T -> A -> T) m n :
  mergeable i f m -> mergeable j g n ->
  mergeable (i, j) (fun s a => (f (fst s) a, g (snd s) a)) (fun s t => (m (fst s) (fst t), n (snd s) (snd t))).
Proof.
  intros (F & I) (G & J). split; [intros s t a; simpl; now rewrite F, G|]. intros x.
  assert (E : forall u v, fold_left (fun s a => (f (fst s) a, g (snd s) a)) x (u, v) = (fold_left f x u, fold_left g x v)).
  { induction x as [|a x IH]; intros u v; simpl; auto. }
  rewrite E. simpl. now rewrite I, J.
Qed.

(** A [reduce] that counts pairs [(1, n)] ignores their order, and still miscounts a partial result. *)
Theorem counter_combine_before_send : let f := fun a b : nat * nat => (S (fst a), snd a + snd b) in
  f (1, 0) (f (1, 0) (1, 0)) <> f (f (1, 0) (1, 0)) (1, 0).
Proof. discriminate. Qed.

Lemma yields_stateless {I O} (body : list I -> list O) ts :
  yields (fun (s : unit) b => (s, body b)) tt ts = flat_map body ts.
Proof. induction ts as [|b ts IH]; simpl; auto. now rewrite IH. Qed.

(** [ts p] are the batches of partition [p]. One tick can take the same batches, and then yields the same bag. With
    several inputs, [I] is the sum of their types. *)
(** rule: split-stateless-tick *)
(** kind: refines *)
(** statement: one tick of x => a tick at each partition of at(L, any, x) *)
(** condition: the group has one batch or is a combiner, keeps nothing from tick to tick, and its input and outputs are unordered *)
(** needs: none *)
Theorem split_stateless_tick {I O} (body : list I -> list O) n (ts : family (list I)) x :
  let tick := fun (s : unit) b => (s, body b) in
  Permutation (whole n (fun p => concat (ts p))) x -> (forall p, Forall (fun b => b <> []) (ts p)) ->
  exists us, Permutation (concat us) x /\ Forall (fun b => b <> []) us /\
    yields tick tt us = whole n (fun p => yields tick tt (ts p)).
Proof.
  intros tick P N. exists (whole n ts). unfold whole in *. split; [|split].
  - rewrite <- P. clear P. induction (seq 0 n) as [|p l IH]; simpl; auto. rewrite concat_app. now apply Permutation_app_head.
  - clear P. induction (seq 0 n) as [|p l IH]; simpl; auto. apply Forall_app. auto.
  - clear P. unfold tick. rewrite yields_stateless. induction (seq 0 n) as [|p l IH]; simpl; auto.
    now rewrite flat_map_app, IH, yields_stateless.
Qed.
