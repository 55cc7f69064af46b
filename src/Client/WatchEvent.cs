namespace GrainDb.Client;

/// <summary>A change, or the news that a watch has come further without one.</summary>
/// <typeparam name="T">Type of the values.</typeparam>
/// <param name="Change">The change; null if only the position has moved.</param>
/// <param name="Cursor">Where a watch with the same prefix can continue after this and all earlier events.</param>
public sealed record WatchEvent<T>(Change<T>? Change, string Cursor);
