(** Stages that move from between an arrival_order and its scan to before the arrival_order. The planner does this in
    rewrites/src/analyses/hoisting.rs, and the checker repeats it in verification/src/hoisting.rs.

    The move is a normal form of the source, so it has no row in the rule table. Its first condition is that each stage
    has at most one result for an element; [counter_pull] shows what goes wrong with two. Its second condition is that only
    the scan reads the streams behind the arrival_order. The theorems have that shape: a pipeline with one reader. *)
From Coq Require Import List Permutation Arith Lia Bool.
From Suki Require Import Component Compose Rest History Channel Stateless Algebra.
Import ListNotations.
Set Implicit Arguments.

(** Every stage is a map, a filter or a filter_map. *)
Fixpoint at_most_one_result {A B} (p : stages A B) : Prop :=
  match p with
  | Done => True
  | Then f rest => (forall a, length (f a) <= 1) /\ at_most_one_result rest
  end.

(** ** Input without order

    The arrival_order is [bag]: it holds the elements that have come, and passes on any one of them at any time. *)

(** The stages [p], each as a component with its own queue, and then their reader. *)
Fixpoint through {A B O} (p : stages A B) : comp B O -> comp A O :=
  match p with
  | Done => fun reader => reader
  | Then f rest => fun reader => Stateless.stage f >>> through rest reader
  end.

Lemma input_enabled_through {A B O} (p : stages A B) (reader : comp B O) :
  input_enabled reader -> input_enabled (through p reader).
Proof. destruct p; simpl; auto. intros _. apply input_enabled_seq, input_enabled_stage. Qed.

(** The moved form and the source refine each other, whatever the scan computes. This includes runs that end early, and
    by the congruences of Rest it holds inside any program, also where the scan's results return as its input. *)
Theorem hoist_stages {A B O} (p : stages A B) (scan : comp B O) : at_most_one_result p -> input_enabled scan ->
  through p (bag B >>> scan) ≈ bag A >>> through p scan.
Proof.
  induction p as [A | A B C f rest IH]; cbn [through at_most_one_result]; intros One Enabled; [apply equivalent_refl|].
  destruct One as (First & Others).
  assert (Ordered : forall X (reader : comp X O), input_enabled (bag X >>> reader)).
  { intros. apply input_enabled_seq, input_enabled_bag. }
  eapply equivalent_trans.
  { apply equivalent_seq; [| | apply equivalent_refl | apply (IH scan Others Enabled)]; auto using input_enabled_through. }
  eapply equivalent_trans; [apply equivalent_sym, seq_assoc|].
  eapply equivalent_trans; [|apply seq_assoc].
  apply equivalent_seq; auto using input_enabled_through, equivalent_refl. now apply stage_across_bag.
Qed.

(** ** Input that has an order already

    The planner moves nothing then, but the checker accepts the move. Each element has a lane, whose order the arrival_order
    must keep: its sender, the key of an ordered_by, or one lane for a total order. A result has the lane of its element. *)
Section Lanes.
  Context {A B : Type} (f : A -> list B).
  Hypothesis One : forall a, length (f a) <= 1.

  Definition in_lane (e : Code * A) : list (Code * B) := map (pair (fst e)) (f (snd e)).
  Definition interleaves {X} (y x : list (Code * X)) := forall v, of_key fst v y = of_key fst v x.

  Lemma in_lane_cases e : in_lane e = [] \/ exists b, in_lane e = [(fst e, b)].
  Proof. unfold in_lane. specialize (One (snd e)). destruct (f (snd e)) as [|b [|]]; simpl in *; eauto. lia. Qed.

  Lemma results_filter (keeps : Code -> bool) x :
    flat_map in_lane (filter (fun e => keeps (fst e)) x) = filter (fun e => keeps (fst e)) (flat_map in_lane x).
  Proof.
    induction x as [|e x IH]; simpl; auto. rewrite filter_app, <- IH.
    destruct (keeps (fst e)) eqn:K; simpl; destruct (in_lane_cases e) as [->|(b & ->)]; simpl; now rewrite ?K.
  Qed.

  (** Results can be cut anywhere, because no element has results on both sides of a cut. *)
  Lemma results_cut x : forall l r, flat_map in_lane x = l ++ r ->
    exists u w, x = u ++ w /\ flat_map in_lane u = l /\ flat_map in_lane w = r.
  Proof.
    induction x as [|e x IH]; intros [|c l] r E; [now exists [], [] | discriminate | now exists [], (e :: x) |].
    simpl in E. destruct (in_lane_cases e) as [F|(b & F)]; rewrite F in E.
    - destruct (IH (c :: l) r E) as (u & w & -> & U & W). exists (e :: u), w. simpl. now rewrite F.
    - injection E as <- E. destruct (IH l r E) as (u & w & -> & U & W). exists (e :: u), w. simpl. now rewrite F, U.
  Qed.

  Lemma first_of_lane {X} k (y : list (Code * X)) : forall c z, of_key fst k y = c :: z ->
    exists l r, y = l ++ c :: r /\ of_key fst k l = [].
  Proof.
    induction y as [|e y IH]; simpl; intros c z E; [discriminate|]. destruct (fst e =? k) eqn:K.
    - injection E as -> _. now exists [], y.
    - destruct (IH c z E) as (l & r & -> & L). exists (e :: l), r. simpl. now rewrite K.
  Qed.

  Definition other_lanes {X} k (x : list (Code * X)) := filter (fun e => negb (fst e =? k)) x.

  Lemma lane_apart {X} k v (x : list (Code * X)) :
    of_key fst v (other_lanes k x) = (if k =? v then [] else of_key fst v x) /\
    of_key fst v (of_key fst k x) = (if k =? v then of_key fst v x else []).
  Proof.
    unfold of_key, other_lanes. induction x as [|[c a] x (H & K)]; simpl; [now destruct (k =? v)|].
    destruct (Nat.eqb_spec c k); simpl; rewrite H, K; destruct (Nat.eqb_spec k v), (Nat.eqb_spec c v); split; congruence.
  Qed.

  Lemma other_lanes_all {X} k (x : list (Code * X)) : of_key fst k x = [] -> other_lanes k x = x.
  Proof.
    unfold other_lanes. induction x as [|[c a] x IH]; simpl; auto. destruct (c =? k); [discriminate|].
    intros E. simpl. f_equal. exact (IH E).
  Qed.

  (** Every sequence that the scan can read after the move is one that it can read in the source. *)
  Theorem hoist_in_lanes x : forall y, interleaves y (flat_map in_lane x) ->
    exists z, interleaves z x /\ flat_map in_lane z = y.
  Proof.
    induction x as [|[k a] x IH]; intros y Y.
    - exists []. split; [easy|]. destruct y as [|c y]; auto. specialize (Y (fst c)). simpl in Y.
      now rewrite Nat.eqb_refl in Y.
    - simpl in Y. destruct (in_lane_cases (k, a)) as [F|(b & F)]; cbn [fst] in F; rewrite F in Y.
      + (* An element without a result arrives first. *)
        destruct (IH y Y) as (z & Z & E). exists ((k, a) :: z). split; [|simpl; now rewrite F].
        intros v. simpl. now rewrite (Z v).
      + (* Otherwise it arrives at the place of its result, and the later elements of its lane wait for it. *)
        pose proof (Y k) as First. simpl in First. rewrite Nat.eqb_refl in First.
        apply first_of_lane in First as (l & r & -> & L).
        destruct (IH (l ++ r)) as (z & Z & E).
        { intros v. specialize (Y v). rewrite of_key_app in Y. rewrite of_key_app. simpl in Y.
          destruct (k =? v) eqn:K; auto. apply Nat.eqb_eq in K. rewrite K in L. rewrite L in Y. rewrite L.
          now injection Y. }
        apply results_cut in E as (u & w & -> & U & W).
        exists (other_lanes k u ++ [(k, a)] ++ of_key fst k u ++ w). split.
        * intros v. specialize (Z v). rewrite of_key_app in Z. rewrite !of_key_app.
          destruct (lane_apart k v u) as (-> & ->). simpl. rewrite <- Z. now destruct (k =? v).
        * rewrite !flat_map_app. transitivity (l ++ [(k, b)] ++ [] ++ r); [|reflexivity].
          repeat apply (f_equal2 (@app _)).
          -- etransitivity; [apply (results_filter (fun c => negb (c =? k)))|]. rewrite U. exact (other_lanes_all k l L).
          -- simpl. rewrite app_nil_r. exact F.
          -- etransitivity; [apply (results_filter (fun c => c =? k))|]. rewrite U. exact L.
          -- exact W.
  Qed.
End Lanes.

Lemma each_at_most_one {A B} (p : stages A B) : at_most_one_result p -> forall a, length (each p a) <= 1.
Proof.
  induction p as [A | A B C f rest IH]; simpl; auto. intros (First & Others) a. specialize (First a).
  destruct (f a) as [|b [|]]; simpl in *; [lia | | lia]. rewrite app_nil_r. auto.
Qed.

Theorem hoist_ordered_stages {A B} (p : stages A B) x y : at_most_one_result p ->
  interleaves y (flat_map (in_lane (each p)) x) -> exists z, interleaves z x /\ flat_map (in_lane (each p)) z = y.
Proof. intros One. now apply hoist_in_lanes, each_at_most_one. Qed.
