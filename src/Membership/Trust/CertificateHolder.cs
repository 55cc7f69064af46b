using System.Security.Cryptography.X509Certificates;

namespace GrainDb.Membership.Trust;

/// <summary>Whom a node's certificate names.</summary>
/// <param name="Incarnation">Its data directory; null if the node or the leader was of an earlier version.</param>
/// <param name="IssuedAt">
/// When a leader last signed for the node, by its clock. A certificate that a voter has signed itself begins then, so
/// that a removal since still covers it.
/// </param>
internal sealed record CertificateHolder(string Node, Guid? Incarnation, DateTimeOffset IssuedAt)
{
    /// <summary>The subject's attribute <c>serialNumber</c>, which has the incarnation.</summary>
    public const string IncarnationOid = "2.5.4.5";

    public static CertificateHolder Of(X509Certificate2 certificate)
    {
        var text = certificate
            .SubjectName.EnumerateRelativeDistinguishedNames()
            .FirstOrDefault(part => !part.HasMultipleElements && part.GetSingleElementType().Value == IncarnationOid)
            ?.GetSingleElementValue();
        var begins = new DateTimeOffset(certificate.NotBefore);
        return new(
            NodeCertificate.NodeOf(certificate),
            Guid.TryParse(text, out var incarnation) ? incarnation : null,
            begins > Authority.Beginning ? begins : new DateTimeOffset(certificate.NotAfter) - Authority.NodeLifetime
        );
    }
}
