namespace GrainDb.Silo.Clustering;

/// <summary>The table's file is missing or damaged. The membership cannot change until an operator acts.</summary>
internal sealed class MembershipTableDamagedException(string message, Exception? cause) : IOException(message, cause);
